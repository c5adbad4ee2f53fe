package conformance

import "example.com/holdfast/queue"

var closeCases = []testCase{
	{"calls return ErrClosed", closeCalls},
	{"idempotent", closeTwice},
	{"wakes blocked calls", closeParked},
	{"during other calls", closeDuringCalls},
}

func (s *fixture) close() {
	s.Helper()
	s.closed = true
	s.must(s.Store.Close())
}

func closeCalls(s *fixture) {
	calls := s.calls()
	s.close()
	for _, c := range calls {
		s.Log(c.name)
		s.is(c.make(s.ctx), queue.ErrClosed)
	}
}

func closeTwice(s *fixture) {
	s.close()
	s.close()
}

func closeParked(s *fixture) {
	waiters := s.parkAll()
	s.close()
	for _, p := range waiters {
		s.is((<-p.done).err, queue.ErrClosed)
	}
}

func closeDuringCalls(s *fixture) {
	entered := make(chan struct{}, 8)
	errs := s.together(9, func(i int) error {
		if i == 8 {
			<-entered
			s.closed = true
			return s.Store.Close()
		}
		for {
			if _, err := s.Store.Enqueue(s.ctx, mail, message("")); err != nil {
				return err
			}
			select {
			case entered <- struct{}{}:
			default:
			}
		}
	})
	s.must(errs[8])
	for _, err := range errs[:8] {
		s.is(err, queue.ErrClosed)
	}
}
