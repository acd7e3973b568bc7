package gossip

import (
	"testing"
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/fleet"
	"rescind/internal/protocol/identity"
	"rescind/internal/testing/storetest"
)

// quietPair is a writer and a reader in a large fleet. Their messages are encoded, signed and decoded.
type quietPair struct {
	t              *testing.T
	writer, reader *Core
	now            time.Duration
	asked          map[Origin]bool // The writer asks these replicas at its next tick.
}

// askingFleet is a large fleet in which a write waits for pair.asked.
type askingFleet struct {
	largeFleet
	pair *quietPair
}

func (f askingFleet) Unacknowledged() (map[Origin]bool, bool) {
	asked := f.pair.asked
	f.pair.asked = nil
	return asked, true
}

func newQuietPair(t *testing.T) *quietPair {
	p := &quietPair{t: t, now: time.Hour}
	database := largeFleet{registered: map[Origin]bool{}}
	start := func(replica fleet.Replica) *Core {
		key := identity.New()
		cfg := Config{Origin: Origin(key.Origin()), Key: key, Epoch: 1, ForgetAfter: time.Minute, Complete: true}
		database.registered[cfg.Origin] = true

		c := New(cfg, p.now, p.wallClock())
		c.SetHurry(false)
		c.MarkFirstNode()
		c.SharedLog().SetDatabase(replica)
		c.Tick(p.now, p.wallClock())
		c.Ready(p.now)
		return c
	}
	p.writer = start(askingFleet{largeFleet: database, pair: p})
	p.reader = start(database)
	return p
}

func (p *quietPair) wallClock() rescind.Millis {
	return rescind.MillisOf(time.Unix(1_800_000_000, 0).Add(p.now))
}

func numbered(first, count int) (records []rescind.Record) {
	for i := range count {
		records = append(records, storetest.Record(uint64(first+i), storetest.Far))
	}
	return records
}

// deliver passes the pending messages of one core to the other.
func (p *quietPair) deliver(from, to *Core) {
	p.t.Helper()
	for _, out := range from.Ready(p.now).Send {
		m, err := Decode(out.Message.Append(nil))
		if err != nil {
			p.t.Fatal(err)
		}
		to.Step(p.now, m)
	}
}

// wantAcknowledged delivers the messages in both directions, and checks how far the writer counts its records as held.
func (p *quietPair) wantAcknowledged(want uint64) {
	p.t.Helper()
	p.deliver(p.writer, p.reader)
	p.deliver(p.reader, p.writer)

	var got uint64
	for _, ack := range p.writer.Ready(p.now).Acks {
		got = max(got, ack.Seq)
	}
	if got != want {
		p.t.Errorf("the records up to %d are acknowledged, want %d", got, want)
	}
}

func (p *quietPair) lose(records []rescind.Record) {
	p.writer.ProposeUnasked(records)
	p.writer.Ready(p.now)
}

func (p *quietPair) askAgain() { p.ask(false) }

func (p *quietPair) ask(isOverdue bool) {
	p.now += TickWithin
	p.asked = map[Origin]bool{p.reader.cfg.Origin: isOverdue}
	p.writer.Tick(p.now, p.wallClock())
}

// readLog lets the reader find the writer's records up to seq in the shared log.
func (p *quietPair) readLog(seq uint64) {
	p.reader.SharedLog().ReportRead(p.now, p.now, map[Origin]Position{p.writer.cfg.Origin: {Epoch: 1, Seq: seq}})
}

// forge sends the reader a batch in the writer's name.
func (p *quietPair) forge(first uint64, records []rescind.Record) {
	b := &Batch{First: first, Head: first + uint64(len(records)) - 1, Records: records}
	b.AskFleet(p.writer.cfg.Key.Public())
	p.reader.Step(p.now, Message{From: p.writer.cfg.Origin, Epoch: 1, Body: b})
}

func TestQuietReplicaAcknowledgesABatchThatAsks(t *testing.T) {
	p := newQuietPair(t)
	p.writer.Propose(numbered(0, 1))
	p.wantAcknowledged(1)

	p.writer.ProposeUnasked(numbered(1, 2))
	p.wantAcknowledged(0)

	p.readLog(2)
	p.writer.Propose(numbered(3, 2*quietBatch))
	p.wantAcknowledged(3 + 2*quietBatch)
}

func TestQuietReplicaAcknowledgesNothingBeyondAGap(t *testing.T) {
	p := newQuietPair(t)
	p.lose(numbered(0, 1))
	p.writer.Propose(numbered(1, 1))
	p.wantAcknowledged(0)

	p.askAgain()
	p.wantAcknowledged(2)
}

// The writer repeats only its latest records, so the reader must keep those that have followed the gap.
func TestReadOfTheLogClosesAGapBehindABusyWriter(t *testing.T) {
	p := newQuietPair(t)
	p.lose(numbered(0, 1))
	p.writer.ProposeUnasked(numbered(1, 3*quietBatch))
	p.wantAcknowledged(0)

	p.readLog(1)
	p.writer.Propose(numbered(1000, 1))
	p.wantAcknowledged(2 + 3*quietBatch)
}

func TestSharedLogClosesALongGap(t *testing.T) {
	for name, fallBehind := range map[string]func(*quietPair, []rescind.Record){
		"lost":     (*quietPair).lose,
		"received": func(p *quietPair, records []rescind.Record) { p.writer.Propose(records) },
	} {
		t.Run(name, func(t *testing.T) {
			p := newQuietPair(t)
			const count = maxAheadOfLog + 1
			fallBehind(p, numbered(0, count))
			p.ask(true)
			p.wantAcknowledged(0)

			p.readLog(count)
			p.wantAcknowledged(count)
			if len(p.reader.fleet.answerer.ahead)+len(p.reader.fleet.answerer.owed) > 0 {
				t.Error("the reader keeps state for records that it has read in the log")
			}
		})
	}
}

// A holder of the cluster key drops the writer's batch, and sends other records under its numbers.
func TestForgedBatchIsNotAcknowledgedInALargeFleet(t *testing.T) {
	for name, attack := range map[string]func(*quietPair){
		"in place of the logout": func(p *quietPair) {
			p.lose(numbered(0, 2))
			p.forge(1, numbered(100, 2))
		},
		"in place of an earlier record": func(p *quietPair) {
			p.lose(numbered(0, 1))
			p.forge(1, numbered(100, 1))
			p.writer.Propose(numbered(1, 1))
		},
		"beyond the writer's records": func(p *quietPair) {
			p.lose(numbered(0, 2))
			p.forge(1, numbered(100, 2*maxAheadOfLog))
			p.forge(1, numbered(100, 3))
			p.forge(0, numbered(100, 1))
			p.forge(1<<64-1, numbered(100, 2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newQuietPair(t)
			attack(p)
			p.wantAcknowledged(0)

			p.askAgain()
			p.wantAcknowledged(2)
		})
	}
}

// A holder of the cluster key has seen the batch, and knows both public keys.
func TestForgedAcknowledgementDoesNotCountInALargeFleet(t *testing.T) {
	forger := identity.New()
	for name, publicOf := range map[string]func(*quietPair) [identity.PublicSize]byte{
		"with the replica's key": func(p *quietPair) [identity.PublicSize]byte { return p.reader.cfg.Key.Public() },
		"with the forger's key":  func(*quietPair) [identity.PublicSize]byte { return forger.Public() },
	} {
		t.Run(name, func(t *testing.T) {
			p := newQuietPair(t)
			for seq := uint64(1); seq <= 2; seq++ { // In the second round, the writer knows the replica's key.
				p.lose(numbered(int(seq), 1))
				ack := wire.NewFleetAck(Position{Epoch: 1, Seq: seq}, wire.FleetAck{Public: publicOf(p), Logged: seq})
				hash := new(wire.Hasher).Sum(p.reader.cfg.Origin, 1, ack)
				wire.NewMACKey(forger, p.writer.cfg.Key.Public()).Add(hash, ack)
				p.writer.Step(p.now, Message{From: p.reader.cfg.Origin, Epoch: 1, Body: ack})
				if acks := p.writer.Ready(p.now).Acks; len(acks) > 0 {
					t.Errorf("the writer counts %v", acks)
				}

				p.askAgain()
				p.wantAcknowledged(seq)
			}
		})
	}
}

func TestBatchesOfUnregisteredNodesLeaveNoState(t *testing.T) {
	p := newQuietPair(t)
	b := &Batch{First: 1, Head: 1, Records: numbered(0, 1)}
	b.AskFleet(identity.New().Public())
	p.reader.Step(p.now, Message{From: unknownReplica, Epoch: 1, Body: b})
	tracked := p.reader.fleet.answerer.ahead
	if ready := p.reader.Ready(p.now); len(ready.Send) > 0 || len(tracked) > 0 {
		t.Errorf("the reader has sent %d messages, and tracks %d writers", len(ready.Send), len(tracked))
	}
}
