package follow

import (
	"math"
	"time"
)

// A parent that hangs, or whose packets are lost, looks like one that pauses for a moment. So the child keeps the
// connection, and surveys the parents meanwhile. One address may stand for several parents, and a balancer may lead any
// number of dials to the silent one. The surveys therefore overlap, and follow each other quickly while checks wait.

const (
	// silentAfter is the silence after which the child dials again. A healthy parent answers every probe.
	silentAfter = 2 * probeEvery

	// deadAfter is the silence after which the child closes the connection, although no other parent has answered.
	deadAfter = 5 * time.Second

	// After a silence of anyOfferAfter, the child also moves to a parent that is late or must send a snapshot.
	anyOfferAfter = 900 * time.Millisecond

	// urgentDialEvery is the mean time between dials while checks wait. If a balancer chooses between two parents at
	// random, the chance that all dials within lease.MoveWait miss the healthy one is about 1 in 100,000.
	urgentDialEvery = 50 * time.Millisecond

	// calmAfter is how long a parent must send without a pause before earlier silences are forgotten.
	calmAfter = 2 * time.Second

	whySilent = "the parent does not answer"

	never = time.Duration(math.MaxInt64)
)

// silence tracks when the child has heard from its parents.
type silence struct {
	heardAt  time.Duration // The latest frame arrived, or the connection was made, at this time.
	surveyAt time.Duration // The next survey is due at this time, unless a frame arrives first.

	count   int           // This many silences have followed each other closely.
	endedAt time.Duration // The last of them ended at this time.
}

// patience returns how long the parent may be silent before the child dials again. Two parents in a row may really
// hang. If more seem to, they are probably overloaded, or the link needs that long for one frame, and new connections
// make both worse. The third silence and each later one therefore double the time, until it exceeds deadAfter.
func (s *silence) patience() time.Duration { return silentAfter << min(max(s.count-2, 0), 4) }

// noteHeard records a sign of life.
func (s *silence) noteHeard(now time.Duration) {
	switch {
	case now-s.heardAt >= silentAfter:
		s.count++
		s.endedAt = now
	case now-s.endedAt >= calmAfter:
		s.count = 0
	}
	s.heardAt = now
	s.surveyAt = now + s.patience()
}

// isSilent reports whether the child has loaded its set, but has no parent that keeps the set up to date.
func (c *Child) isSilent(now Now) bool {
	return c.loaded && (c.state == Seeking || now.Steady-c.silence.heardAt >= c.silence.patience())
}

// surveyIfSilent orders the survey that is due, if any.
func (c *Child) surveyIfSilent(now Now) {
	s := &c.silence
	if now.Steady < s.surveyAt {
		return
	}

	switch {
	case !c.isSilent(now):
		s.surveyAt = never
		return
	case c.keepsPromise(): // Checks are waiting.
		s.surveyAt = now.Steady + urgentDialEvery/2 + c.jitter(urgentDialEvery)
	case c.state == Seeking: // Ready.Dial is enough.
		s.surveyAt = never
		return
	default:
		s.surveyAt = now.Steady + dialPause
	}
	c.orderSurvey(1)
}

// surveyBeforeDialing lets surveys choose the successor of a lost parent. A dial takes whichever parent answers. If
// that parent were late, the waiting checks would go on without a lease.
func (c *Child) surveyBeforeDialing(now Now, pause time.Duration) {
	s := &c.silence
	s.surveyAt = min(s.surveyAt, now.Steady+min(pause, urgentDialEvery))
	c.dialAt = max(c.dialAt, s.heardAt+anyOfferAfter)
}

// beatsSilence reports whether the child should leave its silent parent for the one that made the offer o.
func (c *Child) beatsSilence(now Now, o *Offer) bool {
	mayAvoidSnapshot := o.needsSnapshot && c.state != Seeking // The parent may only be pausing.
	isSecondBest := c.wouldLoseLease(o) || mayAvoidSnapshot
	return !isSecondBest || now.Steady-c.silence.heardAt >= anyOfferAfter
}
