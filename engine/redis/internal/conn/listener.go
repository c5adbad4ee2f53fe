package conn

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A listener is a connection that only subscribes. It is separate from the
// session, because servers limit a subscriber's output buffer.
//
// It does not use valkey-go, which follows SUNSUBSCRIBE with a PING and panics if
// a server with a disk error or without a primary refuses that.
type listener struct {
	*session // without a client
	stream   net.Conn
	replies  chan struct{} // one for each HELLO
}

// listen connects to a primary. It calls pushed with each push message, such as
// "smessage", a channel and a text.
func listen(ctx context.Context, config Config, addr string, pushed func(*listener, []string)) (*listener, error) {
	s, stream, err := dialStream(ctx, config, addr)
	if err != nil {
		return nil, err
	}
	l := &listener{s, stream, make(chan struct{}, 1)}
	stop := context.AfterFunc(ctx, l.close)
	go func() {
		defer stop()
		l.receive(pushed)
	}()
	hello := []string{"HELLO", "3"}
	if auth := config.auth; auth.username != "" {
		hello = append(hello, "AUTH", auth.username, auth.password)
	} else if auth.password != "" {
		hello = append(hello, "AUTH", "default", auth.password)
	}
	return l, l.exchange(hello)
}

// change returns when the server has changed the subscriptions. Without channels
// it only checks that the server answers and is the primary.
func (l *listener) change(subscribe, unsubscribe []string) error {
	var commands [][]string
	if len(unsubscribe) > 0 {
		commands = append(commands, append([]string{"SUNSUBSCRIBE"}, unsubscribe...))
	}
	if len(subscribe) > 0 {
		commands = append(commands, append([]string{"SSUBSCRIBE"}, subscribe...))
	}
	return l.exchange(append(commands, []string{"HELLO"})...)
}

// quit asks the server to close the connection, which ends its subscriptions.
func (l *listener) quit() {
	go l.stream.Write([]byte("*1\r\n$4\r\nQUIT\r\n")) // an error also ends receive
}

// exchange sends commands, of which only the last has a reply, and waits for it.
// After an error the listener is closed.
func (l *listener) exchange(commands ...[]string) error {
	defer time.AfterFunc(l.timeout, l.expire).Stop()
	var request []byte
	for _, command := range commands {
		request = fmt.Appendf(request, "*%d\r\n", len(command))
		for _, word := range command {
			request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	if _, err := l.stream.Write(request); err != nil {
		l.end(err)
	}
	select {
	case <-l.replies:
		return nil
	case <-l.ctx.Done():
		return context.Cause(l.ctx)
	}
}

// receive reads until an error, or until the server says that it is a replica.
func (l *listener) receive(pushed func(*listener, []string)) {
	defer l.close()
	r := bufio.NewReader(l.stream)
	for {
		kind, words, err := readValue(r, nil)
		if err != nil {
			l.end(err)
			return
		}
		if kind == '>' {
			pushed(l, words)
			continue
		}
		if i := slices.Index(words, "role"); i >= 0 && i+1 < len(words) && words[i+1] == "replica" {
			return
		}
		select {
		case l.replies <- struct{}{}:
		default:
			return // nobody asked
		}
	}
}

// A refusal is an error reply to a listener.
type refusal string

// Error omits the server's text, which can quote the arguments of AUTH.
func (r refusal) Error() string { return "the server replied " + r.code() }

func (r refusal) code() string {
	word, _, _ := strings.Cut(string(r), " ")
	return word
}

// readValue reads one RESP3 value. It returns its type, and appends the strings
// and numbers in it to words. An error reply is an error.
func readValue(r *bufio.Reader, words []string) (kind byte, _ []string, _ error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return 0, nil, err
	}
	kind, text := line[0], strings.TrimRight(line[1:], "\r\n")
	switch kind {
	case '-', '!':
		return 0, nil, refusal(text)
	case '$', '=', '*', '>', '~', '%':
	default:
		return kind, append(words, text), nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, nil, err
	}
	if kind == '$' || kind == '=' {
		var data strings.Builder
		if _, err := io.CopyN(&data, r, int64(n)+2); err != nil {
			return 0, nil, err
		}
		return kind, append(words, data.String()[:n]), nil
	}
	if kind == '%' {
		n *= 2
	}
	for range n {
		if _, words, err = readValue(r, words); err != nil {
			return 0, nil, err
		}
	}
	return kind, words, nil
}
