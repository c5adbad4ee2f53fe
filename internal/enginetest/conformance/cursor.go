package conformance

import (
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var cursorCases = []testCase{
	{"none is set at first", cursorNone},
	{"any text", cursorTexts},
	{"each queue has its own", cursorPerQueue},
	{"it outlives the messages", cursorOutlives},
}

func (s *fixture) setCursor(name, text string) {
	s.Helper()
	s.update(queue.CursorChange{Queue: name, Cursor: text})
}

func (s *fixture) cursorIs(name, want string) {
	s.Helper()
	got, err := s.Store.Cursor(s.ctx, name)
	s.must(err)
	equal(s, "cursor of "+name, got, want)
}

func cursorNone(s *fixture) {
	s.cursorIs("unknown", "")
	s.put(mail, "a")
	s.cursorIs(mail, "")
	_, err := s.Store.Cursor(s.ctx, "mail/ack")
	s.is(err, queue.ErrInvalid)
}

func cursorTexts(s *fixture) {
	for _, text := range []string{
		"{\"at\": 9007199254740993}", "<a&b>\u2028\n\t\x00\x1b\"\\", strings.Repeat("é", rules.MaxCursorBytes/2), " ", "",
	} {
		s.setCursor(mail, text)
		s.cursorIs(mail, text)
	}
	s.refusedAt(0, queue.ErrTooLarge, queue.CursorChange{Queue: mail, Cursor: strings.Repeat("c", rules.MaxCursorBytes+1)})
	s.refusedAt(0, queue.ErrInvalid, queue.CursorChange{Queue: mail, Cursor: "\xff"})
	s.refusedAt(0, queue.ErrInvalid, queue.CursorChange{Queue: "", Cursor: "c"})
}

func cursorPerQueue(s *fixture) {
	s.setCursor(mail, "1")
	s.setCursor(spool, "2")
	s.cursorIs(mail, "1")
	s.cursorIs(spool, "2")
	s.cursorIs("mail/in", "")
}

func cursorOutlives(s *fixture) {
	s.put(mail, "a")
	s.setCursor(mail, "1")
	s.clear(mail, true, 1)
	s.cursorIs(mail, "1")
	s.put(mail, "a")
	s.ack(s.take(mail, "a").Receipt)
	s.cursorIs(mail, "1")
	equal(s, "complete", s.status(mail).Complete(), true)
}
