//go:build unix

package enqueue

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// MaxPayload is the largest payload that enqueue reads, in bytes.
const MaxPayload = rules.DefaultMaxPayloadBytes

// openInput opens file, or stdin for "-". An empty name also means stdin,
// unless that is a terminal.
func openInput(sess *session.Session, file string) (io.ReadCloser, error) {
	switch {
	case file != "" && file != "-":
		f, err := os.Open(file)
		if err != nil {
			return nil, clierr.FileError(file, err)
		}
		return f, nil
	case file == "" && sess.IsTerminal(sess.In):
		return nil, clierr.Usagef("no payload: give it as an argument, with --file, or on stdin")
	}
	return io.NopCloser(sess.In), nil
}

// payloadOf returns the argument, if there is one, or else reads file or stdin.
func payloadOf(sess *session.Session, args []string, file string) ([]byte, error) {
	switch {
	case len(args) == 0:
	case args[0] == "-":
		return nil, clierr.Usagef(`the payload "-" is not JSON; --file - reads stdin`)
	case file != "":
		return nil, errTwoInputs
	default:
		return []byte(args[0]), nil
	}
	in, err := openInput(sess, file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	payload, err := readPayload(in)
	if err != nil && file != "" && !errors.Is(err, queue.ErrTooLarge) {
		err = clierr.FileError(file, err)
	}
	return payload, err
}

const errTwoInputs = clierr.UsageError("give the payload as an argument or with --file or --ndjson, not both")

// readPayload reads one payload of at most MaxPayload bytes.
func readPayload(r io.Reader) ([]byte, error) {
	payload, err := io.ReadAll(io.LimitReader(r, MaxPayload+1))
	if err != nil {
		return nil, err
	}
	if len(payload) > MaxPayload {
		return nil, tooLong()
	}
	return payload, nil
}

func tooLong() error {
	return fmt.Errorf("the payload exceeds %d bytes: %w", MaxPayload, queue.ErrTooLarge)
}

// A line is one input line without its terminator. If tooLong is set, text is
// empty.
type line struct {
	number  int
	text    []byte
	tooLong bool
	err     error // a read error; the other fields are empty
}

func (l line) blank() bool { return !l.tooLong && len(bytes.Trim(l.text, " \t\r")) == 0 }

// message returns the message of a line, which is a payload or an envelope.
func (l line) message(defaults queue.Message, envelope bool) (queue.Message, error) {
	switch {
	case l.tooLong:
		return queue.Message{}, tooLong()
	case envelope:
		return decodeMessage(l.text, defaults)
	}
	m := defaults
	m.Payload = l.text
	return m, nil
}

// readLines sends the lines of r until EOF or cancellation. Lines longer than
// limit are not kept in memory.
func readLines(ctx context.Context, r io.Reader, limit int, lines chan<- line) {
	defer close(lines)
	send := func(l line) bool {
		select {
		case lines <- l:
			return true
		case <-ctx.Done():
			return false
		}
	}
	in := bufio.NewReaderSize(r, 64<<10)
	for number := 1; ; number++ {
		text, tooLong, err := readLine(in, limit)
		if len(text) > 0 || tooLong || err == nil {
			if !send(line{number: number, text: text, tooLong: tooLong}) {
				return
			}
		}
		if err == io.EOF {
			return
		}
		if err != nil {
			send(line{err: err})
			return
		}
	}
}

// readLine reads one line and strips its LF or CRLF.
func readLine(in *bufio.Reader, limit int) (text []byte, tooLong bool, err error) {
	for {
		part, err := in.ReadSlice('\n')
		if err == nil {
			part = part[:len(part)-1]
		}
		if len(text)+len(part) > limit+1 { // one more for a carriage return
			text = nil
			tooLong = true
		}
		if !tooLong {
			text = append(text, part...)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if n := len(text); n > 0 && text[n-1] == '\r' {
			text = text[:n-1]
		}
		if len(text) > limit {
			text = nil
			tooLong = true
		}
		return text, tooLong, err
	}
}

// suggestString offers to quote args[i] if it was refused for being plain text.
func suggestString(sess *session.Session, err error, args []string, i int) error {
	if !errors.Is(err, queue.ErrInvalidPayload) || len(args) <= i {
		return err
	}
	if text := strings.TrimSpace(args[i]); text == "" || strings.ContainsAny(text[:1], `{["`) {
		return clierr.With(err, clierr.Details{Advice: `put JSON in single quotes, as in '{"name":"value"}'`})
	}
	quoted := append(slices.Clone(args[:i]), string(display.JSON(args[i])))
	return clierr.With(clierr.Wrapf(err, "the payload must be JSON, so text needs double quotes"), clierr.Details{Run: sess.Repeat(quoted)})
}
