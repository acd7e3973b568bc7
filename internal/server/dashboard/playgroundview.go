package dashboard

import (
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"rescind/internal/base/problem"
	"rescind/internal/base/telemetry"
	"rescind/token"
)

// playgroundView is the page of a playground.
type playgroundView struct {
	head
	PageID   string // differs between two loads of the page
	Browsers []browserView
	Nodes    []string
}

type browserView struct {
	Index           int
	Name            string
	Node            int
	User, Device    string
	Login, Sessions placeView
	Visits          []visitView
}

// placeView is an element to which a click leads, with the notice of the latest click if that has led there.
type placeView struct{ ID, Notice string }

type visitView struct {
	ID           int
	Place        placeView
	User, Device string
	Refreshed    int
	Answers      []answerView
	Over         bool   // every node rejects the access token
	All          string // the time from the click until every node rejected the token; "" if unknown
	Why          string // set if Over
}

type answerView struct {
	Node, Class, Answer, After string
}

func (p *Playground) page(w http.ResponseWriter, _ *http.Request) {
	view := p.look()
	view.PageID = rand.Text()
	view.head = head{
		Title: "Playground", Node: "dev", Live: PlaygroundPath + "/live", KeepsText: true,
		Links: []Link{{"/", "Overview of this node"}},
	}
	write(w, http.StatusOK, "playground.html", view)
}

// look asks every node about every token, as a request would.
func (p *Playground) look() playgroundView {
	p.lock()
	defer p.unlock()
	view := playgroundView{}
	for _, n := range p.nodes {
		view.Nodes = append(view.Nodes, n.Name)
	}
	for _, b := range p.browsers {
		shown := browserView{
			Index: b.index, Name: b.name, Node: b.node, User: b.user, Device: b.device,
			Login: p.placeLocked(b.loginPlace()), Sessions: p.placeLocked(b.sessionsPlace()),
		}
		for _, v := range b.visits {
			shown.Visits = append(shown.Visits, p.visitLocked(v))
		}
		view.Browsers = append(view.Browsers, shown)
	}
	return view
}

func (p *Playground) placeLocked(id string) placeView {
	if id != p.latest.place {
		return placeView{ID: id}
	}
	return placeView{ID: id, Notice: p.latest.notice}
}

func (p *Playground) visitLocked(v *visit) visitView {
	shown := visitView{
		ID: v.id, Place: p.placeLocked(v.place()), User: v.user, Device: v.device, Refreshed: v.refreshed, Over: true,
	}
	var times []time.Duration
	for i, n := range p.nodes {
		_, err := n.Verifier.Verify(v.pair.AccessToken)
		status := token.Status(err)
		a := answerView{Node: n.Name, Class: classOfStatus(status), Answer: strconv.Itoa(status)}
		if status != http.StatusUnauthorized {
			shown.Over = false
		} else if after, isKnown := v.refusedAfter(i); isKnown {
			a.After, times = telemetry.FormatDuration(after), append(times, after)
		}
		shown.Answers = append(shown.Answers, a)
	}

	if shown.Over {
		shown.Why = whyRejected(v, p.nodes[0].Verifier.Report().Explain(v.pair.AccessToken))
	}
	if len(times) == len(p.nodes) {
		shown.All = telemetry.FormatDuration(slices.Max(times))
	}
	return shown
}

// refusedAfter returns the time from the click that has ended v until a node rejected its access token. That is unknown
// without such a click, and if the token had expired or been revoked before.
func (v *visit) refusedAfter(node int) (after time.Duration, isKnown bool) {
	at := v.refusedAt[node].Load()
	if v.endedBy == nil || at == nil || at.Before(v.endedBy.at) || at.After(v.expiresAt) {
		return 0, false
	}
	return at.Sub(v.endedBy.at), true
}

// causes describes a record that covers a token, by the claim that the record names. The widest comes first.
var causes = []struct{ claim, why string }{
	{"iss", "The tokens of this issuer were revoked."},
	{"kid", "The key that signed this token was revoked."},
	{"client_id", "All tokens of the playground's client were revoked."},
	{"sub", "The user's tokens were revoked, as by a logout on every device or by a suspension that has ended."},
	{"sid", "This session was revoked."},
	{"jti", "This access token was revoked. Refresh asks for a new one."},
}

// whyRejected says why a node rejects the access token of v, as e explains it.
func whyRejected(v *visit, e token.Explanation) string {
	const suspended = "The user is suspended."
	isSuspended := slices.ContainsFunc(e.Findings, func(f token.Finding) bool { return !f.SuspendedUntil.IsZero() })
	switch {
	case v.endedBy != nil && isSuspended:
		return v.endedBy.why + " " + suspended
	case v.endedBy != nil:
		return v.endedBy.why
	case isSuspended:
		return suspended
	}

	for _, c := range causes {
		if slices.ContainsFunc(e.Findings, func(f token.Finding) bool { return f.Covers && f.Name == c.claim }) {
			return c.why
		}
	}
	if errors.Is(e.Err, token.ErrExpired) {
		return "The access token has expired. Refresh asks for a new one."
	}
	return "The reason: " + sentence(problem.Explanation(e.Err))
}
