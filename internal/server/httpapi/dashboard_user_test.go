package httpapi_test

import (
	"html"
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

// wantOnPage asserts that page has each part. It must lack a part that begins with "!".
func wantOnPage(t *testing.T, page string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text, isBanned := strings.CutPrefix(part, "!"); strings.Contains(html.UnescapeString(page), text) == isBanned {
			t.Errorf("the page has %q: %t\n%s", text, isBanned, page)
		}
	}
}

func TestTheFormPreselectsNoAction(t *testing.T) {
	r := apitest.New(t)
	wantOnPage(t, r.Page("GET", "/dashboard/revoke", r.SignIn(apitest.AdminToken), nil).Body.String(),
		"! checked", "Log this user out", `<option value="" selected>what revocations.ack says`,
		`<option value="`+apitest.Issuer+`">`)
}

// The user's name has a backslash, which every page shows as it was typed.
const pageUser = `CORP\alice`

// userPages is an operator at the dashboard of a real node, which has one user in some state.
type userPages struct {
	*apitest.Rig
	node        *cluster.Node
	cookie, raw string // raw is the user's token
}

func newUserPages(t *testing.T, state string) userPages {
	r, node := apitest.NewSuspensionRig(t)
	p := userPages{
		Rig: r, node: node, cookie: r.SignIn(apitest.AdminToken), raw: apitest.AccessToken(t, "sub", pageUser),
	}
	if state != "unknown" { // The node sees the user's token.
		apitest.WantStatus(t, r.Ask("/v1/check", p.raw), 200)
	}

	var err error
	user := rescind.Suspension{Issuer: apitest.Issuer, Subject: pageUser, Until: time.Now().Add(time.Hour)}
	switch state {
	case "logged out":
		_, err = node.Revoke(t.Context(), rescind.Revocation{Key: user.Key()}, rescind.AckLocal)
	case "banned", "reinstated":
		_, err = node.Suspend(t.Context(), user, rescind.AckLocal)
	}
	if err == nil && state == "reinstated" {
		_, err = node.Reinstate(t.Context(), rescind.Reinstatement{Issuer: user.Issuer, Subject: pageUser}, rescind.AckLocal)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (p userPages) post(path string, form url.Values) string {
	return p.Page("POST", "/dashboard/"+path, p.cookie, form).Body.String()
}

// Each row has the sentences for a user who is not suspended, and those for one who is.
func TestTheRevocationFormInEachStateOfAUser(t *testing.T) {
	t.Parallel()
	const (
		user      = `"` + pageUser + `"`
		isNoUser  = "If it is a user's name, this does not log that user out."
		mayBeTypo = "cannot tell whether any token has this user ID"
	)
	type says struct{ summary, receipt []string }
	for name, c := range map[string]struct {
		choice       string
		byToken      bool
		free, banned says // banned is the same as free unless it is set
		endsToken    bool
	}{
		"a name as a token's ID": {choice: "jti", free: says{
			[]string{"Any token with this ID", user, isNoUser},
			[]string{"<h2>Revocation stored</h2>", "with the token ID " + user, isNoUser},
		}},
		"a name as a session's ID": {choice: "sid", free: says{
			[]string{isNoUser}, []string{"<h2>Revocation stored</h2>", "with the session ID " + user, isNoUser},
		}},
		"a name as a client's ID": {choice: "client_id", free: says{
			[]string{isNoUser}, []string{"<h2>Revocation stored</h2>", "including new ones", isNoUser},
		}},
		"one token": {choice: "jti", byToken: true, endsToken: true, free: says{
			[]string{`"token-1"`, "!cannot tell whether any"},
			[]string{"<h2>Revoked</h2>", "This does not affect other tokens.", "!cannot tell whether any"},
		}},
		"one session": {choice: "sid", byToken: true, endsToken: true, free: says{
			[]string{`"session-1"`}, []string{"<h2>Revoked</h2>", "This does not affect other sessions."},
		}},
		"all users": {choice: "iss", byToken: true, endsToken: true, free: says{
			[]string{"All users of this issuer"}, []string{"<h2>Revoked</h2>", "if they were issued up to 2"},
		}},
		"a logout": {
			choice: "sub", endsToken: true,
			free: says{
				[]string{"will be logged out on every device", "does not affect later logins", mayBeTypo},
				[]string{"with the user ID " + user, "does not affect later logins", mayBeTypo, "The events list it too"},
			},
			banned: says{
				[]string{"stays suspended until", "!later logins"},
				[]string{"stays suspended until", "!later logins", "No event lists it", "!The events list it too"},
			},
		},
		"a suspension": {
			choice: "suspend", endsToken: true,
			free: says{
				[]string{"will be locked out", "it is lifted, at most 1830 days"},
				[]string{"<h2>Suspended</h2>", user + " of " + apitest.Issuer + " is suspended until", mayBeTypo},
			},
			banned: says{[]string{"is already suspended until", "will replace that one"}, []string{"<h2>Suspended</h2>"}},
		},
		"a reinstatement": {
			choice: "reinstate",
			free: says{
				[]string{"This user is not suspended", "!will be lifted", "!log in again"},
				[]string{"<h2>No suspension found</h2>", user + " of " + apitest.Issuer + " was not suspended", "No event"},
			},
			banned: says{
				[]string{"will be lifted", "must then log in again"},
				[]string{"<h2>Reinstated</h2>", "is no longer suspended", "stay rejected", "The events list it too"},
			},
		},
	} {
		for _, state := range []string{"unknown", "valid", "logged out", "banned"} {
			t.Run(name+"/"+state, func(t *testing.T) {
				t.Parallel()
				p, want := newUserPages(t, state), c.free
				if state == "banned" && c.banned.summary != nil {
					want = c.banned
				}
				form := url.Values{"scope": {c.choice}, "id": {pageUser}}
				if c.byToken {
					form = url.Values{"scope": {c.choice}, "token": {p.raw}}
				}

				summary, receipt := p.post("revoke", form), p.RevokeByForm(p.cookie, form).Body.String()
				wantOnPage(t, summary, want.summary...)
				wantOnPage(t, receipt, want.receipt...)
				wantOnPage(t, summary+receipt, `!\\`, "!can log in", "!still work", "!0001-")

				verdict := "Accepted: 200"
				if c.endsToken || state == "logged out" || state == "banned" {
					verdict = "Rejected: 401"
				}
				wantOnPage(t, p.post("check", url.Values{"token": {p.raw}}), verdict)
				isSuspended := c.choice == "suspend" || state == "banned" && c.choice != "reinstate"
				if _, got := p.node.SuspendedUntil(apitest.Issuer, pageUser); got != isSuspended {
					t.Errorf("the user is suspended: %t", got)
				}
			})
		}
	}
}

func TestTheCheckFormsInEachStateOfAUser(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]struct{ user, token []string }{
		"unknown": {[]string{">Not suspended<", "has no list of users"}, []string{"Accepted: 200"}},
		"valid":   {[]string{">Not suspended<", "no logout on all devices"}, []string{"Accepted: 200"}},
		"logged out": {
			[]string{">Logged out everywhere<", "may have logged in since"},
			[]string{"Rejected: 401", "issued at or before the revocation's cutoff"},
		},
		"banned": {
			[]string{">Suspended<", "!may have logged in"}, []string{"Rejected: 401", "the subject is suspended until"},
		},
		"reinstated": {
			[]string{">No longer suspended<", "An earlier suspension has ended. Tokens issued up to", "!ogged out everywhere"},
			[]string{"Rejected: 401", "those issued up to", "!until"},
		},
	} {
		t.Run(state, func(t *testing.T) {
			p := newUserPages(t, state)
			wantOnPage(t, p.post("user", url.Values{"sub": {pageUser}}), append(want.user, `"`+pageUser+`"</code>`)...)
			wantOnPage(t, p.post("check", url.Values{"token": {p.raw}}), want.token...)
			if state == "banned" {
				wantOnPage(t, p.Page("GET", "/", p.cookie, nil).Body.String(), "Suspended users: 1.")
			}
		})
	}

	p := newUserPages(t, "valid")
	withdrawal := rescind.Revocation{Scope: rescind.ScopeIss, Issuer: apitest.Issuer, Withdraw: true}
	if _, err := p.node.Revoke(t.Context(), withdrawal, rescind.AckLocal); err != nil {
		t.Fatal(err)
	}
	wantOnPage(t, p.post("user", url.Values{"sub": {pageUser}}), ">Locked out<", "!may have logged in")
}

func TestTheFormsNameAWrongInput(t *testing.T) {
	t.Parallel()
	p := newUserPages(t, "valid")
	wantOnPage(t, p.post("user", url.Values{"sub": {""}}), "not looked up")
	wantOnPage(t, p.post("check", url.Values{"token": {" "}, "require_type": {"refresh"}}), "paste a token", " checked>")
	wantOnPage(t, p.post("check", url.Values{"token": {strings.Repeat("x", 100<<10)}}), "larger than 80 KiB")
	wantOnPage(t, p.post("check", url.Values{"token": {"ada"}}), "Rejected: 401", "could not be verified")
	wantOnPage(t, p.post("check", url.Values{"token": {p.raw}, "require_type": {"refresh"}}), "not a refresh token")

	nameAsIssuer := url.Values{"scope": {"iss"}, "iss": {apitest.Issuer}, "id": {"ada"}}
	wantOnPage(t, p.post("revoke", nameAsIssuer), "has changed nothing", "takes no identifier", `value="ada"`)
	tooLong := strings.Repeat("x", rescind.MaxIDLen+1)
	wantOnPage(t, p.post("user", url.Values{"sub": {tooLong}}), "not looked up: the user has")
	wantOnPage(t, p.post("revoke", url.Values{"scope": {"sub"}, "id": {tooLong}}), "nothing: the identifier has")
	wantOnPage(t, p.post("revoke", url.Values{"scope": {"sub"}, "token": {"ada"}}), "give its identifier instead")
	for _, name := range []string{"scope", "iss", "id", "ack", "reason", "until"} {
		form := url.Values{"scope": {"suspend"}, "id": {"ada"}}
		form.Set(name, p.raw)
		wantOnPage(t, p.post("revoke", form), "has changed nothing", "!"+p.raw)
	}

	noID := url.Values{"scope": {"jti"}, "token": {apitest.AccessToken(t, "jti", nil)}}
	wantOnPage(t, p.post("revoke", noID), "The pasted token will be rejected.", "!sha256")
	wantOnPage(t, p.RevokeByForm(p.cookie, noID).Body.String(), "The pasted token of", "!sha256")
}

// A new list refuses older tokens without any record, and an issuer without an audience refuses those that have aud.
func TestTheFormsWithATokenThatADefaultRefuses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		audience   []string
		emptyUntil time.Time
		says       []string
	}{
		"predated": {
			audience: []string{"api"},
			says:     []string{"Rejected: 401", "log in again", "Is it newer than the revocation list?", "!free of revocations"},
		},
		"no audience": {
			emptyUntil: time.Now().Add(time.Hour),
			says:       []string{"Cannot be checked: 503", "set audience", "!could not be verified"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := slog.New(slog.DiscardHandler)
			node, err := cluster.Open(t.Context(), cluster.Config{
				Drivers: apitest.BlankDisks,
				DataDir: t.TempDir(), EmptyUntil: c.emptyUntil, Logger: log,
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { node.Close() })
			trusted := token.TrustedIssuer{
				Issuer: apitest.Issuer, Audience: c.audience, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret,
			}
			verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
				Issuers: []token.TrustedIssuer{trusted}, Checker: node, Logger: log,
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(verifier.Close)
			r := apitest.New(t, func(c *httpapi.Config) { c.Node, c.Verifier = node, verifier })
			p := userPages{Rig: r, cookie: r.SignIn(apitest.AdminToken), raw: apitest.AccessToken(t)}

			wantOnPage(t, p.post("check", url.Values{"token": {p.raw}}), c.says...)
			wantOnPage(t, p.post("user", url.Values{"sub": {"alice"}}), ">Not suspended<")
			for _, step := range []struct{ choice, heading string }{{"sid", "Revoked"}, {"suspend", "Suspended"}} {
				receipt := p.RevokeByForm(p.cookie, url.Values{"scope": {step.choice}, "token": {p.raw}})
				wantOnPage(t, receipt.Body.String(), "<h2>"+step.heading+"</h2>")
			}
			wantOnPage(t, p.post("check", url.Values{"token": {p.raw}}), "Rejected: 401", "is suspended until")
		})
	}
}

func TestTheFormRefusesWhatIsKnownToEndNothing(t *testing.T) {
	t.Parallel()
	p := newUserPages(t, "valid")
	const unchanged = "This request has changed nothing: "
	misspelt := apitest.Issuer + "/"
	for says, form := range map[string]url.Values{
		"closest trusted issuer": {"scope": {"sub"}, "id": {"alice"}, "iss": {misspelt}},
		"is not trusted":         {"scope": {"suspend"}, "id": {"alice"}, "iss": {misspelt}},
		"can write any kid":      {"scope": {"kid"}, "id": {"alice"}},
		"not an identifier":      {"scope": {"jti"}, "id": {p.raw}},
		"token has no sub":       {"scope": {"sub"}, "token": {apitest.AccessToken(t, "sub", nil)}},
	} {
		form.Set("reason", "spam")
		wantOnPage(t, p.post("revoke", form), unchanged, says, `value="`+form.Get("scope")+`" checked`, `value="spam"`,
			"!"+p.raw)
	}
	if total := p.node.Status().Total; total != 0 {
		t.Errorf("the node holds %d records", total)
	}
	lift := url.Values{"scope": {"reinstate"}, "id": {"alice"}, "iss": {misspelt}}
	wantOnPage(t, p.RevokeByForm(p.cookie, lift).Body.String(), "No suspension found")

	// This record is stored, although it matches no token.
	misprint := url.Values{"scope": {"suspend"}, "id": {"4\n2"}, "until": {"3d"}}
	wantOnPage(t, p.post("revoke", misprint), `"4\n2"`, "Warning:")
	wantOnPage(t, p.RevokeByForm(p.cookie, misprint).Body.String(),
		"The request has failed: the identifier is stored, but matches no token", "!"+unchanged, "!try again", `value="3d"`)

	// A newline around a pasted name is no part of it.
	pasted := url.Values{"scope": {"suspend"}, "id": {"42\n"}}
	wantOnPage(t, p.RevokeByForm(p.cookie, pasted).Body.String(), `The user "42" of`, "is suspended until")
}
