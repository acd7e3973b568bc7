package dashboard

// This file has what the playground's buttons do. A notice stays until the next click, so it is in the past tense.

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"rescind"
	"rescind/internal/base/misprint"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
	"rescind/token"
	"rescind/token/issuer"
)

// maxTyped is the limit of a user's or device's name, in characters.
const maxTyped = 64

// click is a request of this page that has ended sessions.
type click struct {
	why string
	at  time.Time
}

// These are the reasons for which a click ends a session.
const (
	whyLoggedOut  = "This device was logged out."
	whyEverywhere = "The user was logged out everywhere."
	whyOnlyOne    = "A later login by this user allows only one session."
	whyStolen     = "A thief used a copy of the refresh token. The user's next refresh revealed the reuse and ended " +
		"the session for both."
)

// devAdminToken matches the form of the admin token that 'rescind dev' prints. Anybody may use the playground, so a
// comparison with the token itself would confirm guesses.
var devAdminToken = regexp.MustCompile(`[A-Z2-7]{26}`)

// refusalOfNames says why a login cannot have these names, which every visitor of the page would see. It returns "" for
// good names.
func refusalOfNames(user, device string) (notice string) {
	both := user + " " + device
	isTooLong := max(utf8.RuneCountInString(user), utf8.RuneCountInString(device)) > maxTyped
	switch {
	case misprint.HasToken(both), devAdminToken.MatchString(both):
		return "That looked like a token, so nobody was logged in. Enter a name, such as ada."
	case user == "", isTooLong:
		return "Enter a user and, optionally, a device, of at most 64 characters each."
	}
	return ""
}

// loginLocked opens a session in a browser.
func (p *Playground) loginLocked(ctx context.Context, b *browser, r *http.Request) (reply, error) {
	n := p.nodes[b.node]
	user, device := field(r, "user"), field(r, "device")
	if notice := refusalOfNames(user, device); notice != "" {
		return reply{place: b.loginPlace(), notice: notice}, nil
	}
	b.user, b.device = user, device

	// Each load of the page gives the form a new field "page", so only a double click repeats a form.
	v := &visit{user: b.user, device: b.device, form: r.PostForm.Encode()}
	i := slices.IndexFunc(b.visits, func(other *visit) bool { return other.form == v.form })
	if i >= 0 && r.PostForm.Has("page") {
		return reply{place: b.visits[i].place()}, nil
	}

	options := issuer.LoginOptions{ClientID: "playground", Claims: map[string]any{"device": v.device}}
	var displaced []*visit
	if r.PostFormValue("only") != "" {
		options.Only, displaced = issuer.OnePerSubject, p.visitsOfLocked(v.user)
	}
	var pair issuer.Pair
	err := n.end(displaced, whyOnlyOne, func() (err error) {
		pair, err = n.Issuer.Login(ctx, v.user, options)
		return err
	})
	if err == nil {
		err = p.admitLocked(b, v, pair)
	}
	if err != nil {
		return reply{place: b.loginPlace(), notice: noticeOf("login", err)}, nil
	}
	return reply{place: v.place()}, nil
}

// actLocked carries out one of a session's buttons.
func (p *Playground) actLocked(ctx context.Context, b *browser, r *http.Request) (reply, error) {
	button := r.PostFormValue("do")
	id, _ := strconv.Atoi(r.PostFormValue("session"))
	i := slices.IndexFunc(b.visits, func(v *visit) bool { return v.id == id })
	switch {
	case i < 0 && button == "forget":
		return reply{place: b.sessionsPlace()}, nil
	case i < 0:
		return reply{place: b.sessionsPlace(), notice: "That session had been removed from this page."}, nil
	}

	v, n := b.visits[i], p.nodes[b.node]
	answer := reply{place: v.place()}
	switch button {
	case "refresh":
		answer.notice = noticeOf("refresh", p.refreshLocked(ctx, b, v))
	case "steal":
		answer.notice = n.steal(ctx, v)
	case "logout":
		answer.notice = n.logOut(ctx, v)
	case "everywhere":
		answer.notice = n.logOutEverywhere(ctx, v, p.visitsOfLocked(v.user))
	case "forget":
		b.forget(v)
		answer.place = b.sessionsPlace()
	default:
		return reply{}, errNotOnPage
	}
	return answer, nil
}

// switchNodeLocked lets a browser talk to another node.
func (p *Playground) switchNodeLocked(_ context.Context, b *browser, r *http.Request) (reply, error) {
	node, err := strconv.Atoi(r.PostFormValue("node"))
	if err != nil || node < 0 || node >= len(p.nodes) {
		return reply{}, errNotOnPage
	}
	b.node = node
	return reply{place: b.loginPlace()}, nil
}

func (p *Playground) refreshLocked(ctx context.Context, b *browser, v *visit) error {
	pair, err := p.nodes[b.node].Issuer.Refresh(ctx, v.pair.RefreshToken)
	if err != nil {
		return err
	}
	v.refreshed++
	return p.keepLocked(b, v, pair)
}

// visitsOfLocked returns the sessions of a user in both browsers.
func (p *Playground) visitsOfLocked(user string) []*visit {
	all := slices.Concat(p.browsers[0].visits, p.browsers[1].visits)
	return slices.DeleteFunc(all, func(v *visit) bool { return v.user != user })
}

// wasEndedBy reports whether a click with that reason has ended v, so that another one is a repeat.
func (v *visit) wasEndedBy(why string) bool { return v.endedBy != nil && v.endedBy.why == why }

func (n PlaygroundNode) logOut(ctx context.Context, v *visit) (notice string) {
	switch {
	case v.wasEndedBy(whyLoggedOut):
		return ""
	case n.hasEnded(v):
		return "This session had already ended."
	}
	return noticeOf("logout", n.end([]*visit{v}, whyLoggedOut, func() error {
		return n.revoke(ctx, v, (*token.Verified).Session)
	}))
}

// logOutEverywhere ends all, which are the sessions of the user of v.
func (n PlaygroundNode) logOutEverywhere(ctx context.Context, v *visit, all []*visit) (notice string) {
	isLive := func(other *visit) bool { return !n.hasEnded(other) }
	switch {
	case v.wasEndedBy(whyEverywhere) && !slices.ContainsFunc(all, isLive):
		return ""
	case n.hasEnded(v):
		return "This session had already ended, so it could not log the user out everywhere. Only a live session can."
	}
	return noticeOf("logout", n.end(all, whyEverywhere, func() error {
		return n.revoke(ctx, v, (*token.Verified).Subject)
	}))
}

// revoke asks for a logout and waits until all nodes have it on disk.
func (n PlaygroundNode) revoke(ctx context.Context, v *visit, what func(*token.Verified) rescind.Revocation) error {
	verified, err := n.Verifier.VerifyToRevoke(v.pair.AccessToken, token.Inspection{AllowExpired: true})
	if err != nil {
		return err
	}
	completed, before := n.Verifier.Complete(what(verified))
	_, err = nodeapi.Store(ctx, n.Node, rescind.AckAll, completed, before...)
	return err
}

// steal plays a thief who refreshes twice with a copy of the refresh token, and then the user, who comes with the
// original.
func (n PlaygroundNode) steal(ctx context.Context, v *visit) (notice string) {
	if v.wasEndedBy(whyStolen) {
		return ""
	}
	stolen := v.pair
	for range 2 {
		var err error
		if stolen, err = n.Issuer.Refresh(ctx, stolen.RefreshToken); err != nil {
			return noticeOf("thief's refresh", err)
		}
	}

	err := n.end([]*visit{v}, whyStolen, func() error {
		_, err := n.Issuer.Refresh(ctx, v.pair.RefreshToken)
		return err
	})
	if errors.Is(err, token.ErrReused) {
		return ""
	}
	return noticeOf("user's refresh", err)
}

// end calls request, and notes it as the cause for those of the sessions that it has ended at this node.
func (n PlaygroundNode) end(sessions []*visit, why string, request func() error) error {
	live := slices.DeleteFunc(slices.Clone(sessions), n.hasEnded)
	c := &click{why: why, at: time.Now()}
	err := request()
	for _, v := range live {
		if n.hasEnded(v) {
			v.endedBy = c
		}
	}
	return err
}

// hasEnded reports whether the node holds a record against the session of v. The session outlives an access token that
// has expired, or that was revoked by its jti.
func (n PlaygroundNode) hasEnded(v *visit) bool {
	return slices.ContainsFunc(n.Verifier.Report().Explain(v.pair.AccessToken).Findings, func(f token.Finding) bool {
		return f.Covers && f.Name != rescind.ScopeJTI.String()
	})
}

// noticeOf says in plain words why a request has failed. It returns "" if the request is in effect.
func noticeOf(request string, err error) string {
	refused := "The " + request + " was refused, because "
	switch {
	case err == nil, errors.Is(err, rescind.ErrUnconfirmed): // The page shows each node's answer.
		return ""
	case errors.Is(err, token.ErrSuspended), errors.Is(err, rescind.ErrSuspended):
		return refused + "the user was suspended."
	case errors.Is(err, token.ErrRevoked) && request == "login":
		return refused + "the playground's client or issuer was revoked."
	case errors.Is(err, token.ErrRevoked), errors.Is(err, token.ErrReused):
		return refused + "the session had ended."
	case errors.Is(err, token.ErrExpired):
		return refused + "the session had expired."
	}
	_, detail := problem.Describe(err)
	return "The " + request + " has failed: " + sentence(detail)
}
