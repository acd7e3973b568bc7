package judge

import (
	"testing"
	"testing/synctest"
	"time"
)

// history is what happens to a token, and when. The times count from the start of the test.
type history func(*Token)

const second = time.Second

func good(*Token) {}

func inDoubt(t *Token) {
	time.Sleep(second)
	t.Begin()
}

func acknowledged(t *Token) {
	inDoubt(t)
	time.Sleep(second)
	t.Acknowledge()
}

// confirmed begins a logout at 1 s, and confirms it at 2 s.
func confirmed(t *Token) {
	acknowledged(t)
	t.Confirm()
}

func released(t *Token) {
	confirmed(t)
	t.Release()
}

func revokedByName(t *Token) {
	confirmed(t)
	t.DemandReason("revoked")
}

// reply is an answer whose times count from the start of the test.
type reply struct {
	Answer
	asked, answered time.Duration
}

func at(when time.Duration, a Answer) reply { return reply{Answer: a, asked: when, answered: when} }

// expect plays a history, and then demands that the replies cause exactly one violation of a kind, or none.
func expect(t *testing.T, want Kind, h history, replies ...reply) {
	synctest.Test(t, func(t *testing.T) {
		var j Judge
		start := time.Now()
		token := j.NewToken("a", "", start.Add(time.Minute))
		h(token)
		for _, r := range replies {
			r.Token = token
			r.Asked = start.Add(r.asked)
			r.Answered = start.Add(r.answered)
			j.Hear(r.Answer)
		}

		got := j.Take()
		isRight := len(got) == 1 && got[0].Kind == want
		if want == "" {
			isRight = len(got) == 0
		}
		if !isRight {
			t.Errorf("got %v, want %q", got, want)
		}
	})
}

func TestOneAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		history history
		reply   reply
		want    Kind
	}{
		"a good token passes":              {good, at(3*second, Answer{Status: 200, IsAudit: true}), ""},
		"a good token is refused":          {good, at(3*second, Answer{Status: 401}), Wrong},
		"refused before the logout":        {confirmed, at(second/2, Answer{Status: 401}), Wrong},
		"refused during the logout":        {confirmed, reply{Answer{Status: 401}, second / 2, 3 * second / 2}, ""},
		"refused after the logout":         {confirmed, at(3*second, Answer{Status: 401}), ""},
		"refused for the right reason":     {revokedByName, at(3*second, Answer{Status: 401, Body: "is revoked"}), ""},
		"refused for another reason":       {revokedByName, at(3*second, Answer{Status: 401, Body: "predated"}), Wrong},
		"in doubt, and refused":            {inDoubt, at(3*second, Answer{Status: 401}), ""},
		"in doubt, and passes an audit":    {inDoubt, at(3*second, Answer{Status: 200, IsAudit: true}), ""},
		"in doubt, and unknown":            {inDoubt, at(3*second, Answer{Status: 503, IsAudit: true}), ""},
		"asked before the confirmation":    {confirmed, reply{Answer{Status: 200}, 3 * second / 2, 9 * second}, ""},
		"passes at the confirmation":       {confirmed, at(2*second, Answer{Status: 200}), Passes},
		"passes within the admitted lag":   {confirmed, reply{Answer{Status: 200, Lag: second}, 3 * second, 9 * second}, ""},
		"passes beyond the admitted lag":   {confirmed, at(3*second+1, Answer{Status: 200, Lag: second}), Passes},
		"passes at a node without a bound": {confirmed, at(9*second, Answer{Status: 200, Lag: AnyLag}), ""},
		"passes an audit despite a lag":    {confirmed, at(9*second, Answer{Status: 200, Lag: AnyLag, IsAudit: true}), Lost},
		"acknowledged, and passes":         {acknowledged, at(9*second, Answer{Status: 200}), ""},
		"acknowledged, passes an audit":    {acknowledged, at(9*second, Answer{Status: 200, IsAudit: true}), Lost},
		"released, and passes an audit":    {released, at(9*second, Answer{Status: 200, IsAudit: true}), ""},
		"cannot know":                      {confirmed, at(3*second, Answer{Status: 503}), ""},
		"silent":                           {confirmed, at(3*second, Answer{}), ""},
		"must know an ended token":         {confirmed, at(3*second, Answer{Status: 503, MustKnow: true}), Wrong},
		"must know a good token":           {good, at(3*second, Answer{Status: 503, MustKnow: true}), Wrong},
		"silent about a token in doubt":    {inDoubt, at(3*second, Answer{MustKnow: true}), Wrong},
		"silent in an audit":               {confirmed, at(3*second, Answer{IsAudit: true}), Wrong},
		"another status":                   {good, at(3*second, Answer{Status: 500}), Wrong},
		"audited after its expiry":         {confirmed, at(time.Minute, Answer{Status: 401, IsAudit: true}), Wrong},
	} {
		t.Run(name, func(t *testing.T) { expect(t, c.want, c.history, c.reply) })
	}
}

func TestAProcessNeverAcceptsWhatItHasRefused(t *testing.T) {
	refusal := reply{Answer{Status: 401, Process: 1}, 5 * second, 6 * second}
	later := at(8*second, Answer{Status: 200, Process: 1, Lag: AnyLag})
	for name, c := range map[string]struct {
		history history
		replies []reply
		want    Kind
	}{
		"in order":             {inDoubt, []reply{refusal, later}, Wrong},
		"heard out of order":   {inDoubt, []reply{later, refusal}, Wrong},
		"despite a lag":        {confirmed, []reply{refusal, later}, Wrong},
		"despite a release":    {released, []reply{refusal, later}, Wrong},
		"overlapping requests": {inDoubt, []reply{refusal, {Answer{Status: 200, Process: 1}, 5 * second, 7 * second}}, ""},
		"another process":      {inDoubt, []reply{refusal, at(8*second, Answer{Status: 200, Process: 2})}, ""},
		"unknown processes": {
			inDoubt, []reply{at(5*second, Answer{Status: 401}), at(8*second, Answer{Status: 200})}, "",
		},
	} {
		t.Run(name, func(t *testing.T) { expect(t, c.want, c.history, c.replies...) })
	}
}

func TestARestoreExcusesOnlyItsOwnTime(t *testing.T) {
	restoring := func(t *Token) {
		confirmed(t)
		t.judge.Restoring()
	}
	restoredAt5 := func(t *Token) {
		confirmed(t)
		defer t.judge.Restoring()()
		time.Sleep(3 * second)
	}
	expect(t, "", restoring, at(9*second, Answer{Status: 200}))
	expect(t, "", restoredAt5, reply{Answer{Status: 200}, 4 * second, 6 * second})
	expect(t, Passes, restoredAt5, at(6*second, Answer{Status: 200}))
}
