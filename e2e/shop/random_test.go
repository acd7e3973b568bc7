package shop

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

var (
	seed         = flag.Uint64("shop.seed", 1, "the seed that fixes the random faults, but not their timing")
	nextRequests = flag.Int("shop.checks", 100_000, "with -faults long, how many next requests must be answered")
)

const (
	// In every longRound-th round, the faults outlast a replica's registration.
	longRound    = 20
	longFault    = 35 * time.Second
	shortRounds  = 6 // This is the length of a run with -faults short.
	maxFaults    = 3 // This many machines can fail at once.
	longestFault = 5 * time.Second
)

// TestRandomFaults demands that no logged-out token passes a strict check. The same faults must let some pass without
// that setting, or they would prove nothing.
func TestRandomFaults(t *testing.T) {
	eachDatabase(t, func(t *testing.T, kind sqltest.Kind) {
		t.Run("strict", func(t *testing.T) {
			s := open(t, setUp{database: kind, env: []string{strict}})
			playRandomFaults(s, 0)
		})
		t.Run("serve", func(t *testing.T) {
			site.OnlyLong(t)
			s := open(t, setUp{database: kind})
			if total := playRandomFaults(s, judge.AnyLag); len(total.passed) == 0 {
				t.Error("no logged-out token has passed, so the faults are too mild")
			}
		})
	})
}

func playRandomFaults(s *shop, excusedLag time.Duration) counts {
	perSecond := 30
	if site.IsLong() {
		perSecond = 100
	}
	users := s.send(&traffic{nodes: s.services(), perSecond: perSecond, bans: true, excusedLag: excusedLag})

	random := rand.New(rand.NewPCG(*seed, 0))
	isEnough := func(rounds int) bool {
		if !site.IsLong() {
			return rounds >= shortRounds
		}
		soFar := users.peek()
		hasResult := soFar.next.answered() >= *nextRequests || len(soFar.passed) > 0
		return rounds >= longRound && hasResult
	}

	rounds := 0
	for !isEnough(rounds) {
		rounds++
		length := between(random, 200*time.Millisecond, longestFault)
		if rounds%longRound == 0 {
			length = longFault
		}
		s.playRound(random, length)
		users.awaitLogouts(1 + random.IntN(perSecond)) // The next faults may meet followers that have not recovered.
	}

	s.awaitCalm() // Every fault must heal.
	return users.report(fmt.Sprintf("%d rounds of seed %d", rounds, *seed))
}

// playRound lets a few machines fail one after another, and repairs them all.
func (s *shop) playRound(random *rand.Rand, length time.Duration) {
	const database, balancer = 2, 3 // The logins come first. Each of them fails as often as two followers together.
	victims := random.Perm(6)[:1+random.IntN(maxFaults)]

	var repairs []func()
	for _, victim := range victims {
		var repair func()
		switch victim {
		case 0, 1:
			repair = s.harmService(random, s.logins[victim])
		case database:
			repair = s.harmDatabase(random)
		case balancer:
			repair = s.slowDown(random, "HAProxy", s.balancer)
		case 4:
			repair = s.harmService(random, s.followers[random.IntN(3)])
		case 5:
			repair = s.harmService(random, s.followers[3+random.IntN(2)])
		}
		repairs = append(repairs, repair)
		s.Observe(length / time.Duration(len(victims)))
	}

	for _, repair := range repairs {
		repair()
	}
	s.Note("all is repaired")
	s.AwaitServing(s.services()...)
}

// harmService injects a random fault. Its repair does not wait for the service, which may need other repairs first.
func (s *shop) harmService(random *rand.Rand, n *site.Node) (repair func()) {
	peers := s.peersOf(n)
	peer := peers[random.IntN(len(peers))]
	verdict := []string{site.Drop, reset}[random.IntN(2)]

	switch random.IntN(9) {
	case 0:
		n.Kill()
		return n.Start
	case 1:
		s.Note("%v gets SIGTERM", n)
		n.Process().End(syscall.SIGTERM)
		return func() {
			n.Process().Kill()
			n.Start()
		}
	case 2:
		s.Note("%v is frozen", n)
		return s.freeze(n)
	case 3:
		s.Note("%v is cut off: %s", n, verdict)
		return cut(n.Machine, verdict, peers...)
	case 4:
		s.Note("%v is cut off from %s: %s", n, peer.IP, verdict)
		return cut(n.Machine, verdict, peer)
	case 5:
		s.Note("%v gets no packets from %s", n, peer.IP)
		return block(peer, n.Machine)
	case 6:
		s.Note("%v gets no packets to %s", n, peer.IP)
		return block(n.Machine, peer)
	case 7:
		return s.slowDown(random, n.String(), n.Machine)
	}
	quota := between(random, time.Millisecond, 10*time.Millisecond)
	s.Note("%v may run for %v in each 100 ms", n, quota)
	return n.Throttle(quota)
}

func (s *shop) harmDatabase(random *rand.Rand) (repair func()) {
	switch random.IntN(4) {
	case 0:
		s.Note("the database crashes")
		s.Database.Crash()
		return s.Database.Restart
	case 1:
		s.Note("the database is frozen")
		server := s.Database.Server.Process()
		s.Must(server.Pause())
		s.T.Cleanup(func() { _ = server.Continue() }) // The server may have been replaced.
		return func() { s.Must(server.Continue()) }
	}
	return s.slowDown(random, "the database", s.Database.Machine)
}

func (s *shop) slowDown(random *rand.Rand, name string, m *site.Machine) (repair func()) {
	kilobits := 8 << random.IntN(8)
	s.Note("the link of %s carries %d kbit/s", name, kilobits)
	return narrow(m, kilobits)
}

// between draws a duration. Each order of magnitude is equally likely.
func between(random *rand.Rand, least, most time.Duration) time.Duration {
	factor := math.Pow(float64(most)/float64(least), random.Float64())
	return time.Duration(factor * float64(least)).Round(time.Millisecond)
}
