package measure

import (
	"testing"
	"time"
)

const s = time.Second

func end(called, acked time.Duration) *Logout {
	e := new(Logout)
	if called != 0 {
		e.Call(called)
	}
	if acked != 0 {
		e.Ack(acked)
	}
	return e
}

// The oracle finds what it is there for, and nothing in right answers.
func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		ends  []*Logout
		asked time.Duration
		took  time.Duration
		code  int
		want  Verdict
	}{
		"live, accepted":                {nil, 5 * s, 0, 200, Correct},
		"live, refused":                 {nil, 5 * s, 0, 401, WronglyRefused},
		"live, cannot know":             {nil, 5 * s, 0, 503, Unanswered},
		"live, no answer":               {nil, 5 * s, 0, 0, Unanswered},
		"session never ended, refused":  {[]*Logout{end(0, 0)}, 5 * s, 0, 401, WronglyRefused},
		"after the window, accepted":    {[]*Logout{end(1*s, 2*s)}, 3*s + 1, 0, 200, WronglyAccepted},
		"after the window, refused":     {[]*Logout{end(1*s, 2*s)}, 9 * s, 0, 401, Correct},
		"after the window, cannot know": {[]*Logout{end(1*s, 2*s)}, 9 * s, 0, 503, Unanswered},
		"in the window, accepted":       {[]*Logout{end(1*s, 2*s)}, 3 * s, 5 * s, 200, Correct},
		"in the window, refused":        {[]*Logout{end(1*s, 2*s)}, 3 * s, 0, 401, Correct},
		"asked before the call":         {[]*Logout{end(2*s, 3*s)}, 1 * s, 1 * s, 401, Correct},
		"answered before the call":      {[]*Logout{end(2*s, 3*s)}, 1 * s, s / 2, 401, WronglyRefused},
		"never acknowledged, accepted":  {[]*Logout{end(1*s, 0)}, 99 * s, 0, 200, Correct},
		"never acknowledged, refused":   {[]*Logout{end(1*s, 0)}, 99 * s, 0, 401, Correct},
		"one end of two":                {[]*Logout{end(0, 0), end(1*s, 1*s)}, 9 * s, 0, 200, WronglyAccepted},
	} {
		a := Response{Asked: c.asked, Answered: c.asked + c.took, Status: c.code}
		token := TokenHistory{Logouts: c.ends}
		if got := token.Judge(a, s); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// What a node has refused it never accepts again, window or not; another node
// may.
func TestJudgeMonotone(t *testing.T) {
	token := TokenHistory{Logouts: []*Logout{end(1*s, 0)}}
	for _, step := range []struct {
		answer Response
		want   Verdict
	}{
		{Response{Node: 0, Asked: 2 * s, Answered: 3 * s, Status: 401}, Correct},
		{Response{Node: 0, Asked: 2 * s, Answered: 4 * s, Status: 200}, Correct}, // it began before
		{Response{Node: 1, Asked: 9 * s, Answered: 9 * s, Status: 200}, Correct},
		{Response{Node: 0, Asked: 9 * s, Answered: 9 * s, Status: 200}, AcceptedAgain},
		{Response{Node: AnyNode, Asked: 2 * s, Answered: 3 * s, Status: 401}, Correct},
		{Response{Node: AnyNode, Asked: 9 * s, Answered: 9 * s, Status: 200}, Correct}, // perhaps another node
	} {
		if got := token.Judge(step.answer, s); got != step.want {
			t.Errorf("%+v: %v, want %v", step.answer, got, step.want)
		}
	}
}

func TestTally(t *testing.T) {
	var tally Tally
	for range 3 * maxExamples {
		tally.Count(WronglyAccepted, Response{Node: 1, Asked: s, Status: 200}, "a session")
	}
	tally.Count(Correct, Response{}, "a session")
	if tally.Wrong() != 3*maxExamples || tally.Of(WronglyAccepted) != 3*maxExamples || tally.Of(Correct) != 1 ||
		len(tally.Examples()) != maxExamples {
		t.Errorf("%d wrong of %d, %d examples", tally.Wrong(), tally.Total(), len(tally.Examples()))
	}
	got, want := tally.Examples()[0], "node 2 at 1.000 s: a session: revoked, and accepted (status 200)"
	if got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestOverdue(t *testing.T) {
	token := TokenHistory{Logouts: []*Logout{end(1*s, 2*s), end(1*s, 3*s), end(1*s, 0)}}
	for asked, want := range map[time.Duration]time.Duration{1 * s: 0, 2 * s: 0, 5 * s: 3 * s} {
		if got := token.Overdue(Response{Asked: asked}); got != want {
			t.Errorf("asked at %v: %v, want %v", asked, got, want)
		}
	}
}
