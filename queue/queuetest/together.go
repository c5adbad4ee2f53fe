package queuetest

import "sync"

// together makes n concurrent calls and returns their errors.
func (s *fixture) together(n int, call func(i int) error) []error {
	errs := make([]error, n)
	start := make(chan struct{})
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			<-start
			errs[i] = call(i)
		})
	}
	close(start)
	wg.Wait()
	return errs
}

// allSucceed makes n concurrent calls, none of which may fail.
func (s *fixture) allSucceed(n int, call func(i int) error) {
	s.Helper()
	for _, err := range s.together(n, call) {
		s.must(err)
	}
}
