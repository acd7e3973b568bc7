package rotation

// This file has the model that the tests share: one session at three replicas.

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rescind"
)

const (
	grace    = 10 * time.Second
	lifetime = 30 * 24 * time.Hour
)

// list is one replica's records. It keeps the greatest cutoff of each key, as a node does.
type list map[rescind.Key]rescind.Millis

func (l list) Check(t rescind.Token) rescind.Verdict {
	return (&reading{list: l}).Check(t)
}

// reading is a list that remembers its latest lookup, because reading a counter repeats that lookup for each bit.
type reading struct {
	list   list
	key    rescind.Key
	cutoff rescind.Millis // 0 if the list lacks the key
}

func (r *reading) Check(t rescind.Token) rescind.Verdict {
	key := rescind.Key{Scope: rescind.ScopeSID, Issuer: t.Issuer, ID: t.Session}
	if t.ID != "" {
		key = rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}
	}
	if key != r.key {
		r.key = key
		r.cutoff = r.list[key]
	}
	if r.cutoff != 0 && t.IssuedAt <= r.cutoff {
		return rescind.Revoked
	}
	return rescind.Valid
}

// release selects the rules by which a replica rotates.
type release int

const (
	thisRelease release = iota
	release06
	release05
)

type replica struct {
	list    list
	ahead   time.Duration // of the true time
	release release
}

// dating is how an application sets iat.
type dating string

const (
	freshIat       dating = "fresh"
	copiedIat      dating = "copied"
	noIat          dating = "none"
	backdatedIat   dating = "backdated, with IssuedAtOffset"
	undeclaredIat  dating = "backdated, without IssuedAtOffset"
	backdatingTime        = 5 * time.Minute
)

// world is one session at three replicas.
type world struct {
	*rand.Rand
	t        *testing.T
	now      time.Time
	replicas [3]*replica
	dating   dating
	retry    bool

	minted   int
	login    rescind.Millis
	inFlight []func() // Each function delivers one record to one replica.
	reorders bool     // Records may overtake each other.

	history map[*Token]*tokenHistory // of the tokens in used
	used    []*Token

	// lastUsed is the token of the last use that was stored at a replica that writes counters.
	lastUsed *Token
}

// tokenHistory is what has happened to a used token.
type tokenHistory struct {
	// firstUse is the time in the record that release 0.5 would have stored, which has one for each token.
	firstUse rescind.Millis

	isStored bool // A replica has stored something for a use of the token.
	isNamed  bool // A record has named the token: its own record, or the counter "newest".

	// usedAtRelease05 is the time in the record that a replica of that release has stored, or 0.
	usedAtRelease05 rescind.Millis
}

func newWorld(t *testing.T, seed uint64, datings ...dating) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, history: map[*Token]*tokenHistory{}}
	w.now, w.retry = time.Unix(1_800_000_000, 0).Add(w.upTo(time.Hour)), w.IntN(2) == 0
	if w.dating = pick(w, datings...); w.dating == undeclaredIat {
		w.retry = false // RetryUntilUsed needs IssuedAtOffset.
	}
	skew := pick(w, 0, time.Second, rescind.MaxClockSkew-100*time.Millisecond)
	for i := range w.replicas {
		w.replicas[i] = &replica{list: list{}, ahead: pick(w, 0, skew, w.upTo(skew))}
	}
	return w
}

func pick[T any](w *world, among ...T) T { return among[w.IntN(len(among))] }

func (w *world) upTo(d time.Duration) time.Duration {
	return time.Duration(w.Int64N(d.Milliseconds()+1)) * time.Millisecond
}

func (w *world) anyReplica() *replica { return pick(w, w.replicas[:]...) }

func (w *world) clock(r *replica) rescind.Millis { return rescind.MillisOf(w.now.Add(r.ahead)) }

func (w *world) mint(r *replica) *Token {
	w.minted++
	t := &Token{
		Issuers: []string{"app"}, Sessions: []string{rescind.DerivedIDPrefix + "session"},
		ID: fmt.Sprint(rescind.DerivedIDPrefix, w.minted), Fingerprint: w.Uint32(),
	}
	now := w.clock(r) / 1000 * 1000
	if w.login == 0 {
		w.login = now
	}
	switch w.dating {
	case freshIat:
		t.Stated, t.Minted = now, now
	case copiedIat:
		t.Stated, t.Minted = w.login, w.login
	case noIat:
		t.Minted = now // The guard dates such a token by its exp.
	case backdatedIat:
		t.Stated, t.Minted = now.Add(-backdatingTime), now
	case undeclaredIat:
		t.Stated, t.Minted = now.Add(-backdatingTime), now.Add(-backdatingTime)
	}
	t.Dated = t.Minted
	return t
}

func (w *world) plan(r *replica, t *Token) Plan {
	now := w.clock(r)
	options := Options{
		Now: now, ExpiresAt: now.Time().Add(lifetime), Grace: grace, RetryUntilUsed: w.retry, StartsCounters: true,
	}
	records := &reading{list: r.list}
	switch r.release {
	case release05:
		return planOfRelease05(t, records, options)
	case release06:
		return planOfRelease06(t, records, options)
	}
	return t.Plan(records, options)
}

// refresh presents t at r. It returns the successor, or nil if the session has ended.
func (w *world) refresh(r *replica, t *Token) *Token {
	plan := w.plan(r, t)
	if plan.IsReplay {
		return nil
	}
	if w.history[t] == nil {
		w.history[t] = &tokenHistory{firstUse: max(w.clock(r), t.Dated)}
		w.used = append(w.used, t)
	}
	if plan.Retire != nil {
		w.store(r, plan)
		w.noteStoredUse(r, t)
	}
	return w.mint(r)
}

func (w *world) noteStoredUse(r *replica, t *Token) {
	h := w.history[t]
	h.firstUse = max(h.firstUse, w.clock(r))
	h.isStored = true
	h.isNamed = h.isNamed || t.IsRetired(r.list)
	if r.release == release05 {
		h.usedAtRelease05 = max(h.usedAtRelease05, w.clock(r), t.Dated)
	} else {
		w.lastUsed = t
	}
}

// store adds the records of a plan to the list of r, and sends them to all replicas.
func (w *world) store(r *replica, plan Plan) {
	for _, rev := range append(plan.Before, *plan.Retire) {
		cutoff, _, err := rev.Times(w.clock(r).Time(), lifetime)
		if err != nil {
			w.t.Fatalf("a node would refuse the record: %v", err)
		}
		r.list[rev.Key] = max(r.list[rev.Key], cutoff)
		for _, other := range w.replicas {
			w.inFlight = append(w.inFlight, func() { other.list[rev.Key] = max(other.list[rev.Key], cutoff) })
		}
	}
}

// deliver lets n of the records in flight arrive.
func (w *world) deliver(n int) {
	if w.reorders {
		w.Shuffle(len(w.inFlight), func(i, j int) { w.inFlight[i], w.inFlight[j] = w.inFlight[j], w.inFlight[i] })
	}
	for _, arrive := range w.inFlight[:n] {
		arrive()
	}
	w.inFlight = w.inFlight[n:]
}

func (w *world) wait(d time.Duration) {
	w.deliver(len(w.inFlight))
	w.now = w.now.Add(max(d, 5*time.Millisecond)) // Uses in one millisecond have no order.
}

// isInGrace reports whether a repeat of t must pass at r. If no record names t, its grace period ends as soon as any
// replica's clock says so.
func (w *world) isInGrace(r *replica, t *Token) bool {
	if !w.history[t].isNamed {
		r = slices.MaxFunc(w.replicas[:], func(a, b *replica) int { return cmp.Compare(a.ahead, b.ahead) })
	}
	return w.clock(r).Add(-grace) <= w.history[t].firstUse
}

func (w *world) runs(old release) bool {
	return slices.ContainsFunc(w.replicas[:], func(r *replica) bool { return r.release == old })
}

func (w *world) setAll(to release) {
	for _, r := range w.replicas {
		r.release = to
	}
}

func (w *world) agreeOnTime() {
	for _, r := range w.replicas {
		r.ahead = 0
	}
}

// honestRefresh presents t for its owner.
func (w *world) honestRefresh(r *replica, t *Token, what string) *Token {
	next := w.refresh(r, t)
	if next == nil {
		w.t.Fatalf("%s has ended the session: iat %s, RetryUntilUsed %t, token %d of %d",
			what, w.dating, w.retry, slices.Index(w.used, t), len(w.used))
	}
	return next
}

// honestStep refreshes t in one of the ways in which clients do, and returns the token that the client keeps.
func (w *world) honestStep(t *Token) *Token {
	mayRetryLate := w.retry && !w.runs(release05)
	next := w.honestRefresh(w.anyReplica(), t, "a first use")
	switch w.IntN(4) {
	case 0: // Parallel tabs arrive while the records are in flight, and any answer may end up in the cookie jar.
		for range 2 {
			w.deliver(w.IntN(len(w.inFlight) + 1))
			if r := w.anyReplica(); w.isInGraceAtAll(t) {
				next = pick(w, next, w.honestRefresh(r, t, "a parallel tab"))
			}
		}
	case 1: // The answer is lost.
		w.wait(pick(w, w.upTo(grace), w.upTo(time.Minute), w.upTo(time.Hour)))
		if r := w.anyReplica(); mayRetryLate || w.isInGrace(r, t) {
			next = w.honestRefresh(r, t, "a retry")
		}
	case 2: // A slow tab repeats t after the successor has been used.
		w.wait(w.upTo(time.Second))
		next = w.honestRefresh(w.anyReplica(), next, "an immediate refresh")
		w.wait(w.upTo(grace))
		if r := w.anyReplica(); w.isInGrace(r, t) {
			w.honestRefresh(r, t, "a slow tab")
		}
	}
	return next
}

// isInGraceAtAll reports whether the clocks agree well enough that a repeat of t passes whichever use a replica knows.
func (w *world) isInGraceAtAll(t *Token) bool {
	return w.skew() < grace && w.isInGrace(w.replicas[0], t)
}

func (w *world) skew() time.Duration {
	aheads := []time.Duration{w.replicas[0].ahead, w.replicas[1].ahead, w.replicas[2].ahead}
	return slices.Max(aheads) - slices.Min(aheads)
}

// checkReplays tries each used token at each replica of this release, without storing anything.
func (w *world) checkReplays() {
	for _, r := range w.replicas {
		if r.release != thisRelease {
			continue
		}
		for i, t := range w.used {
			if w.mayBeUnretired(r, t) {
				continue
			}
			isRefused := w.plan(r, t).IsReplay
			isStillValid := w.history[t].isNamed && !t.IsRetired(r.list)
			if isStillValid || (!isRefused && !w.mayBeRepeated(r, t)) {
				w.t.Fatalf("token %d of %d passes %v after its use: iat %s, RetryUntilUsed %t",
					i, len(w.used), w.sinceUse(r, t), w.dating, w.retry)
			}
		}
	}
}

func (w *world) sinceUse(r *replica, t *Token) time.Duration {
	return w.clock(r).Time().Sub(w.history[t].firstUse.Time())
}

// mayBeRepeated reports whether docs/reference/session-rules.md lets a retired token pass at r.
func (w *world) mayBeRepeated(r *replica, t *Token) bool {
	if !w.retry {
		return w.sinceUse(r, t) <= grace
	}

	// RetryUntilUsed dates a use after the previous one, which a faster clock may have dated.
	isInGrace := w.sinceUse(r, t) <= grace+rescind.MaxClockSkew

	// During a rollout, lastUsed may have a successor that was used at release 0.5.
	return isInGrace || t == w.lastUsed || w.isMisdatedByRelease05(r, t)
}

// isMisdatedByRelease05 reports whether that release has dated the use of t at the very millisecond of the last use
// elsewhere, or before that use although it came afterwards.
func (w *world) isMisdatedByRelease05(r *replica, t *Token) bool {
	dated := w.history[t].usedAtRelease05
	if dated == 0 {
		return false
	}
	lastUse := t.readSession(&reading{list: r.list}).uses.last
	cameAfterwards := slices.Index(w.used, t) > slices.Index(w.used, w.lastUsed)
	return dated == lastUse || (dated < lastUse && cameAfterwards)
}

// mayBeUnretired reports whether t is one of the quick uses that a session has not left behind yet. The limit is
// generous, because clocks differ here. TestOnlyReplaysFromTheLastMinutePass has the exact one.
func (w *world) mayBeUnretired(r *replica, t *Token) bool {
	isBeyondTheRecords := t.readSession(&reading{list: r.list}).quick.sample.used != 0
	if w.history[t].isNamed || !isBeyondTheRecords {
		return false
	}
	isLeftBehind := slices.ContainsFunc(w.used, func(later *Token) bool {
		isClearlyNewer := later.iat() > t.iat()+sameAge
		isUsedMuchLater := w.sinceUse(r, t)-w.sinceUse(r, later) > 3*time.Minute
		return w.history[later].isStored && isClearlyNewer && isUsedMuchLater && w.sinceUse(r, later) > grace+sameAge
	})
	return !isLeftBehind
}
