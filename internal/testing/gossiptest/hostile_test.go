package gossiptest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/fixtures"
)

// victim is a node that receives messages that no correct member would send. It processes the core's output as
// package cluster does.
type victim struct {
	core *gossip.Core
	set  *filter.Set
	now  time.Duration
	wall rescind.Millis
}

const victimOrigin = gossip.Origin(77)

func newVictim() *victim {
	v := &victim{set: filter.New(filter.Options{}), now: time.Hour, wall: 1_790_000_000_000}
	v.core = gossip.New(gossip.Config{Origin: victimOrigin, Epoch: 5, Name: "victim", ForgetAfter: time.Hour},
		v.now, v.wall)
	for i := range 500 { // Use few buckets, so that range bounds fall between records.
		r := rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, uint64(i)*0x9e3779b97f4a7c15, uint64(i)<<32),
			IssuedBefore: rescind.Ever, ExpiresAt: v.wall + rescind.Millis(i%7)*600_000,
		}
		v.set.Merge(r)
		v.core.Propose([]rescind.Record{r})
	}
	v.core.Tick(v.now, v.wall)
	v.work()
	return v
}

// take passes one message to the core, and processes the output.
func (v *victim) take(m gossip.Message) {
	v.core.Step(v.now, m)
	v.now += time.Millisecond
	v.core.Tick(v.now, v.wall)
	v.work()
}

func (v *victim) work() {
	r := v.core.Ready(v.now)
	for _, s := range r.Scans {
		records, next, done := v.set.Scan(s.Cursor, 64)
		v.core.Scanned(s, records, next, done)
	}
	for _, c := range r.Compares {
		v.core.Compared(v.now, c, c.Against(v.set, recordfmt.FirstUnswept(v.wall, gossip.CompareSpan)))
	}
	for _, out := range r.Send {
		out.Message.Append(nil)
	}
	if r.Commit != nil {
		v.core.Advance()
	}
}

// ends aborts the test run if f does not return, because a stuck goroutine cannot be stopped.
func ends(what func() string, f func()) {
	watchdog := time.AfterFunc(fixtures.Patience, func() { panic("this is never done with: " + what()) })
	defer watchdog.Stop()
	f()
}

// extremes holds numbers that tend to break loops and sums.
var extremes = []uint64{
	0, 1, 2, 5, 500, 501, 1 << 16, math.MaxUint32, 1 << 40, 2_983_333, 2_983_334,
	uint64(recordfmt.BucketOf(math.MaxInt64)),
	math.MaxInt64 - 1, math.MaxInt64, math.MaxInt64 + 1, math.MaxUint64 - 1, math.MaxUint64,
}

// strange fills a message of any kind with values from extremes.
func strange(rng *rand.Rand, v reflect.Value) {
	switch v.Kind() {
	case reflect.Uint64:
		v.SetUint(extremes[rng.IntN(len(extremes))])
	case reflect.Int64:
		v.SetInt(int64(extremes[rng.IntN(len(extremes))]))
	case reflect.Bool:
		v.SetBool(rng.IntN(2) == 0)
	case reflect.String:
		v.SetString("who"[:rng.IntN(4)])
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), rng.IntN(5), 5))
		for i := range v.Len() {
			strange(rng, v.Index(i))
		}
	case reflect.Array:
		for i := range v.Len() {
			strange(rng, v.Index(i))
		}
	case reflect.Uint8:
		v.SetUint(rng.Uint64N(256))
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				strange(rng, v.Field(i))
			}
		}
	}
	if o, ok := v.Addr().Interface().(*gossip.Origin); ok && rng.IntN(2) == 0 {
		*o = []gossip.Origin{origin(0), origin(1), origin(2), victimOrigin}[rng.IntN(4)]
	}
	if r, ok := v.Addr().Interface().(*rescind.Record); ok && rng.IntN(4) > 0 {
		// Use a valid scope, or the record would almost always be rejected.
		r.Digest = recordfmt.MakeDigest(rescind.ScopeSID, r.Digest.Hi, r.Digest.Lo)
		r.IssuedBefore, r.ExpiresAt = max(r.IssuedBefore, 0), max(r.ExpiresAt, 0)
	}
}

// unseen accepts every signature, because these tests target the content of messages.
func unseen([identity.PublicSize]byte, []byte, [identity.SigSize]byte) bool { return true }

// signedAs makes member i the sender of m, with a proof that unseen accepts.
func signedAs(m gossip.Message, i int) gossip.Message {
	m.From, m.Proof = origin(i), &gossip.Proof{Public: firstKeys[i].Public()}
	return m
}

// bodies holds one body of each kind.
var bodies = []gossip.Body{
	new(gossip.Batch), new(gossip.Heartbeat), new(gossip.Ack), new(gossip.RangeRequest), new(gossip.RangeReply),
	new(gossip.StateRequest), new(gossip.StateReply), new(gossip.Leave), new(gossip.Compare), new(gossip.Supply),
}

// Handling a message terminates whatever numbers it contains, and so do the scans of the set that it triggers.
func TestEveryMessageIsDoneWith(t *testing.T) {
	t.Parallel()
	taken := map[string]int{}
	for seed := range fixtures.Sample[uint64](20, 40) {
		rng, v := rand.New(rand.NewPCG(seed, 9)), newVictim()
		for range 2000 {
			body := reflect.New(reflect.TypeOf(bodies[rng.IntN(len(bodies))]).Elem())
			strange(rng, body.Elem())
			m := gossip.Message{Epoch: 1 + rng.Uint64N(3), Body: body.Interface().(gossip.Body)}
			wire := encoded(signedAs(m, rng.IntN(3)))
			decoded, err := gossip.DecodeBy(wire, unseen)
			if wire == nil || err != nil {
				continue
			}
			taken[fmt.Sprintf("%T", m.Body)]++
			ends(func() string { return fmt.Sprintf("seed %d: %x", seed, wire) }, func() { v.take(decoded) })
		}
	}
	for _, b := range bodies {
		if n := taken[fmt.Sprintf("%T", b)]; n < 20 {
			t.Errorf("only %d of %T could be decoded", n, b)
		}
	}
}

// encoded returns the encoding of m, or nil if m cannot be encoded.
func encoded(m gossip.Message) (wire []byte) {
	defer func() {
		if recover() != nil {
			wire = nil
		}
	}()
	return m.Append(nil)
}

// A Compare for the last buckets must not make the scan loop forever while it holds a lock on the set.
func TestCompareOfTheLastBuckets(t *testing.T) {
	t.Parallel()
	part := func(from, to recordfmt.Bound) gossip.Message {
		p := recordfmt.Part{Range: recordfmt.Range{From: from, To: to}, Sum: recordfmt.Sum{Hi: 1, Lo: 2, Count: 3}}
		return gossip.Message{From: 1, Epoch: 1, Body: &gossip.Compare{Round: 1, Parts: []gossip.Part{{Part: p}}}}
	}
	last := recordfmt.BucketOf(math.MaxInt64)
	for _, m := range []gossip.Message{
		part(recordfmt.Bound{Bucket: math.MaxInt64 - 1}, recordfmt.End),
		part(recordfmt.Bound{Bucket: last + 1}, recordfmt.End),
	} {
		if _, err := gossip.Decode(m.Append(nil)); err == nil {
			t.Errorf("%+v is accepted: no time reaches its buckets", m.Body)
		}
		// Handling must terminate even if Decode accepted the message.
		ends(func() string { return fmt.Sprintf("%+v", m.Body) }, func() { newVictim().take(m) })
	}
	if _, err := gossip.Decode(part(recordfmt.Bound{Bucket: last}, recordfmt.End).Append(nil)); err != nil {
		t.Errorf("the last bucket of all: %v", err)
	}
	twice := part(recordfmt.Bound{}, recordfmt.End)
	b := twice.Body.(*gossip.Compare)
	b.Parts = append(b.Parts, b.Parts[0])
	if _, err := gossip.Decode(twice.Append(nil)); err == nil {
		t.Error("parts that overlap are accepted: the set would be read once for each")
	}
}

// FuzzEveryMessageIsDoneWith checks that handling terminates for arbitrary bytes.
func FuzzEveryMessageIsDoneWith(f *testing.F) {
	rng := rand.New(rand.NewPCG(1, 9))
	for range 20 * len(bodies) {
		body := reflect.New(reflect.TypeOf(bodies[rng.IntN(len(bodies))]).Elem())
		strange(rng, body.Elem())
		m := gossip.Message{Epoch: 1, Body: body.Interface().(gossip.Body)}
		if wire := encoded(signedAs(m, 0)); wire != nil {
			f.Add(wire)
		}
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		if m, err := gossip.DecodeBy(wire, unseen); err == nil {
			ends(func() string { return fmt.Sprintf("%x", wire) }, func() { newVictim().take(m) })
		}
	})
}
