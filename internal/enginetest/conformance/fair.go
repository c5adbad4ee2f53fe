package conformance

import (
	"time"

	"example.com/holdfast/queue"
)

var fairCases = []testCase{
	{"starts at the smallest key and resumes", fairResumes},
	{"the messages without a key share a turn", fairKeyless},
	{"one claim wraps around", fairOneClaim},
	{"the oldest of a key", fairOldest},
	{"skips unclaimable keys", fairSkipsUnclaimable},
	{"a plain claim does not advance the rotation", fairPlain},
	{"each queue has its own rotation", fairPerQueue},
	{"without keys it is first in, first out", fairNoKeys},
}

// claimFair makes a fair claim and checks the IDs and their order.
func (s *fixture) claimFair(name string, max int, want string) []queue.Delivery {
	s.Helper()
	ds := s.claim(name, queue.ClaimOptions{Max: max, Fair: true})
	equal(s, "order of fair claims", ids(ds), want)
	return ds
}

// fairAck makes a fair claim of one message and acks it.
func (s *fixture) fairAck(name, want string) {
	s.Helper()
	s.ack(s.claimFair(name, 1, want)[0].Receipt)
}

func fairResumes(s *fixture) {
	s.putKeyed(mail, "m", "m1", "m2")
	s.putKeyed(mail, "B", "B1", "B2") // keys sort by bytes
	s.putKeyed(mail, "é", "e1")
	s.fairAck(mail, "B1")
	s.fairAck(mail, "m1")
	s.put(mail, "k1", key("k")) // its turn has passed
	s.fairAck(mail, "e1")
	s.fairAck(mail, "B2")
	s.fairAck(mail, "k1")
	s.fairAck(mail, "m2")
}

func fairKeyless(s *fixture) {
	s.puts(mail, "x", "y", "z")
	s.putKeyed(mail, "a", "a1", "a2")
	s.putKeyed(mail, "b", "b1", "b2")
	for _, want := range []string{"a1", "b1", "x", "a2", "b2", "y", "z"} {
		s.fairAck(mail, want)
	}
}

func fairOneClaim(s *fixture) {
	s.puts(mail, "x", "y", "z")
	s.putKeyed(mail, "b", "b1", "b2")
	s.putKeyed(mail, "a", "a1", "a2")
	ds := s.claimFair(mail, 4, "a1 b1 x y") // one per key, then only messages without a key
	for _, d := range ds {
		s.ack(d.Receipt)
	}
	s.putKeyed(mail, "c", "c1")
	s.claimFair(mail, 10, "a2 b2 c1 z")
	s.claimFair(mail, 10, "")
}

func fairOldest(s *fixture) {
	s.puts(mail, "y", "x")
	s.put(mail, "b3", key("b"), s.after(minute))
	s.putKeyed(mail, "b", "b2", "b1")
	d := s.claimFair(mail, 1, "b2")[0]
	s.release(d.Receipt, 0)
	d = s.claimFair(mail, 1, "y")[0]
	s.release(d.Receipt, 0)
	s.Advance(minute)
	s.claimFair(mail, 2, "b3 y")
}

func fairSkipsUnclaimable(s *fixture) {
	s.putKeyed(mail, "a", "a1", "a2")
	s.putKeyed(mail, "b", "b1")
	s.put(mail, "c1", key("c"), s.after(time.Hour))
	s.putKeyed(mail, "d", "d1", "d2")
	s.release(s.load(mail, "b1").Receipt, time.Hour)
	s.take(mail, "a1")
	s.fairAck(mail, "d1")
	s.fairAck(mail, "d2")
	s.claimFair(mail, 1, "")
	s.Advance(time.Hour)
	s.fairAck(mail, "b1")
	s.fairAck(mail, "c1")
	s.claimFair(mail, 1, "") // a1 is overdue, and holds its key
}

func fairPlain(s *fixture) {
	for _, k := range []string{"a", "c", "e", "b", "d", "f"} {
		s.put(mail, k+"1", key(k))
	}
	s.fairAck(mail, "a1")
	s.ack(s.take(mail, "c1").Receipt)
	s.ack(s.load(mail, "e1").Receipt)
	s.fairAck(mail, "b1") // next after a
	s.fairAck(mail, "d1")
	s.fairAck(mail, "f1")
}

func fairPerQueue(s *fixture) {
	for _, name := range []string{mail, spool} {
		s.putKeyed(name, "a", "a1", "a2")
		s.putKeyed(name, "b", "b1")
	}
	s.fairAck(mail, "a1")
	s.fairAck(spool, "a1")
	s.fairAck(mail, "b1")
	s.fairAck(mail, "a2")
	s.fairAck(spool, "b1")
}

func fairNoKeys(s *fixture) {
	s.puts(mail, "c", "a", "b")
	s.put(mail, "a", ifExists(queue.Replace))
	d := s.claimFair(mail, 1, "c")[0]
	s.release(d.Receipt, 0)
	s.claimFair(mail, 5, "c b a")
}
