package members

import (
	"fmt"
	"net/http"
	"slices"
	"time"
)

// revocation is one call. Times are on the client's clock since its start.
type revocation struct {
	id       string
	entrance string
	node     int
	called   time.Duration
	acked    time.Duration // when the answer came; 0: it was not acknowledged, and its fate is unknown

	unbounded bool // the staleness bound does not cover this acknowledgement; it must still not be lost
}

// check is one answer about a token.
type check struct {
	id         string
	node       int
	life       int           // of the node: how often it was started; 0: it was restarted meanwhile
	asked      time.Duration // when the request left
	answered   time.Duration
	status     int           // 0: no answer
	atMost     time.Duration // the staleness asked for: with 200 the node vouches for it
	afterwards bool          // asked after all faults had ended
	expired    bool          // the token had expired by the time of the answer
}

// history is what a client has seen.
type history struct {
	revocations []revocation
	checks      []check
}

// verdict is what breaks a promise.
type verdict struct {
	lost        []string // acknowledged, yet accepted after the faults had ended
	understated []string // accepted by a node that vouched for less staleness than it had
	wrong       []string // any other answer that must not be given
}

func (v verdict) all() []string { return slices.Concat(v.lost, v.understated, v.wrong) }

// judge takes time in proportion to the length of the history.
func (h *history) judge() verdict {
	called, acked := h.times()
	unbounded, entrance := map[string]bool{}, map[string]string{}
	for _, r := range h.revocations {
		unbounded[r.id] = r.unbounded
		entrance[r.id] = r.entrance
	}
	v := verdict{wrong: h.relapses()}
	for _, c := range h.checks {
		at := acked[c.id]
		since, everCalled := called[c.id]
		accepted, refused := c.status == http.StatusOK, c.status == http.StatusUnauthorized
		switch {
		case c.afterwards && c.expired:
			v.wrong = append(v.wrong, c.says("it had expired, so its audit proves nothing"))
		case refused && (!everCalled || c.answered < since):
			v.wrong = append(v.wrong, c.says("nobody had revoked it"))
		case accepted && at != 0 && c.afterwards:
			v.lost = append(v.lost, c.says("%s acknowledged it at %v, and it is lost", entrance[c.id], at))
		case accepted && at != 0 && at < c.asked-c.atMost && !unbounded[c.id]:
			v.understated = append(v.understated,
				c.says("vouched for %v, but %s acknowledged it at %v", c.atMost, entrance[c.id], at))
		case !accepted && !refused && c.afterwards && (at != 0 || !everCalled):
			v.wrong = append(v.wrong, c.says("it should know after healing"))
		}
	}
	return v
}

func (c check) says(format string, args ...any) string {
	return fmt.Sprintf("node %d answers %d for %s at %v: ", c.node, c.status, c.id, c.asked) +
		fmt.Sprintf(format, args...)
}

// relapses returns the cases in which a process accepted a token that it had refused.
func (h *history) relapses() (wrong []string) {
	type key struct {
		id         string
		node, life int
	}
	accepted := map[key]time.Duration{} // when it last was; these are far fewer than the refusals
	for _, c := range h.checks {
		if k := (key{c.id, c.node, c.life}); c.status == http.StatusOK && c.life != 0 {
			accepted[k] = max(accepted[k], c.asked)
		}
	}
	for _, c := range h.checks {
		if last := accepted[key{c.id, c.node, c.life}]; c.status == http.StatusUnauthorized && last > c.answered {
			wrong = append(wrong, c.says("the same process accepted it at %v", last))
		}
	}
	return wrong
}

// gaps returns the reasons why a history proves little. For example, a node that never states a bound never understates
// one.
func (h *history) gaps() (gaps []string) {
	if _, acked := h.times(); len(acked) < len(h.revocations)/2 {
		gaps = append(gaps, fmt.Sprintf("of %d revocations only %d were acknowledged", len(h.revocations), len(acked)))
	}
	if !slices.ContainsFunc(h.revocations, func(r revocation) bool { return r.acked != 0 && !r.unbounded }) {
		gaps = append(gaps, "the bound covered no revocation")
	}
	for i := range nodes {
		vouched := func(c check) bool { return c.node == i && c.status == http.StatusOK && !c.afterwards }
		if !slices.ContainsFunc(h.checks, vouched) {
			gaps = append(gaps, fmt.Sprintf("node %d never vouched for a bound", i))
		}
	}
	return gaps
}

// times returns when each token's revocation was first called and first
// acknowledged.
func (h *history) times() (called, acked map[string]time.Duration) {
	called, acked = map[string]time.Duration{}, map[string]time.Duration{}
	for _, r := range h.revocations {
		if at, ok := called[r.id]; !ok || r.called < at {
			called[r.id] = r.called
		}
		if at, ok := acked[r.id]; r.acked != 0 && (!ok || r.acked < at) {
			acked[r.id] = r.acked
		}
	}
	return called, acked
}

func (h *history) String() string {
	counts := map[int]int{}
	for _, c := range h.checks {
		counts[c.status]++
	}
	_, acked := h.times()
	return fmt.Sprintf("%d revocations called, %d acknowledged; %d checks: %d valid, %d refused, "+
		"%d cannot know, %d unanswered",
		len(h.revocations), len(acked), len(h.checks), counts[200], counts[401], counts[503], counts[0])
}

// entrances returns how many calls of each entrance were acknowledged, and the entrances that had none.
func (h *history) entrances() (counts string, unproven []string) {
	called, acked := map[string]int{}, map[string]int{}
	for _, r := range h.revocations {
		called[r.entrance]++
		if r.acked != 0 {
			acked[r.entrance]++
		}
	}
	for _, e := range append([]entrance{byID}, otherEntrances...) {
		counts += fmt.Sprintf("\n%s: %d of %d", e.name, acked[e.name], called[e.name])
		if acked[e.name] == 0 && called[e.name] >= enoughCalls {
			unproven = append(unproven, fmt.Sprintf("%s acknowledged none of %d calls", e.name, called[e.name]))
		}
	}
	return counts, unproven
}

// enoughCalls is the number of calls from which faults do not explain that all have failed.
const enoughCalls = 20
