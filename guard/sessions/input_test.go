package sessions_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

func TestBadRefreshTokensEndNothing(t *testing.T) {
	a := newApp(t, sessions.Config{})
	tokens := a.login("ada")
	good := tokens.RefreshToken

	bad := []string{
		tokens.AccessToken, tokens.SessionID, "rsn_" + tokens.SessionID, good + "A", good + "\n", " " + good,
		strings.ToUpper(good), strings.Repeat(good, 20_000),
		newApp(t, sessions.Config{}).login("ada").RefreshToken,
	}
	for i := range good {
		bad = append(bad, good[:i])
		for _, c := range []string{"A", "B", "\n", "\x00"} {
			if good[i:i+1] != c {
				bad = append(bad, good[:i]+c+good[i+1:])
			}
		}
	}
	for _, raw := range bad {
		_, err := a.Refresh(t.Context(), raw)
		wantStatus(t, err, http.StatusUnauthorized)
		if !strings.ContainsAny(raw, " \n") { // The handler trims white space.
			body := must(json.Marshal(map[string]string{"refresh_token": raw}))
			a.request("POST /refresh", string(body)).wantStatus(http.StatusUnauthorized)
		}
	}
	a.wantLive(tokens)

	_, err := a.guard.Check(t.Context(), good)
	wantIs(t, err, token.ErrMalformed)
	wantText(t, a.guard.LogoutSession(t.Context(), good), "is a whole token")
}

func TestBadUsersAndTimes(t *testing.T) {
	a := newApp(t, sessions.Config{})
	ctx := t.Context()
	for _, user := range []string{"", "a\x00", "\xff", strings.Repeat("a", 1025)} {
		_, loginErr := a.Login(ctx, user, sessions.Options{})
		_, listErr := a.List(ctx, user)
		for _, err := range []error{
			loginErr, listErr,
			a.End(ctx, user, ""), a.EndOthers(ctx, user, ""), a.ForceRefresh(ctx, user), a.Forget(ctx, user),
		} {
			wantText(t, err, "user must")
		}
	}
	for _, offset := range []time.Duration{time.Hour, -lifetime} {
		_, err := a.Login(ctx, "ada", sessions.Options{AuthenticatedAt: time.Now().Add(offset)})
		wantText(t, err, "AuthenticatedAt")
	}
}

func TestClaimsCannotOverrideTheSessions(t *testing.T) {
	var present map[string]any
	config := sessions.Config{Claims: func(context.Context, string) (map[string]any, error) { return present, nil }}
	a := newApp(t, config, func(c *guard.Config) { c.UserClaim = "uid" })
	tokens := must(a.Login(t.Context(), "42", sessions.Options{Claims: map[string]any{"tenant": "acme"}}))

	own := strings.Fields("iss sub aud exp nbf iat jti sid auth_time urn:rescind:login uid UID")
	for _, name := range own {
		present = nil
		_, err := a.Login(t.Context(), "42", sessions.Options{Claims: map[string]any{name: 7}})
		wantText(t, err, fmt.Sprintf("%q", name))
	}
	for _, name := range append(own, "tenant") {
		present = map[string]any{name: 7}
		err := a.tryRefresh(tokens)
		wantText(t, err, fmt.Sprintf("%q", name))
		wantStatus(t, err, http.StatusInternalServerError)
	}

	// The guard would refuse a token with any of these claims.
	for _, present = range []map[string]any{{"token_type": "refresh"}, {"groups": strings.Repeat("a", 40_000)}} {
		wantStatus(t, a.tryRefresh(tokens), http.StatusInternalServerError)
	}

	present = nil
	_, err := a.Login(t.Context(), "42", sessions.Options{Claims: map[string]any{"callback": func() {}}})
	wantText(t, err, "JSON")
	a.wantListed("42", a.refresh(tokens))
}

func TestLoginNamesTheClaimsThatTheGuardRefuses(t *testing.T) {
	var present map[string]any
	a := newApp(t, sessions.Config{Claims: func(context.Context, string) (map[string]any, error) { return present, nil }})
	large := map[string]any{"groups": strings.Repeat("a", 25_000)}
	deep := map[string]any{"tree": json.RawMessage(strings.Repeat("[", 16) + strings.Repeat("]", 16))}
	for cause, claims := range map[string]map[string]any{"too large": large, "nested more than 16": deep} {
		_, err := a.Login(t.Context(), "42", sessions.Options{Claims: claims})
		wantText(t, err, cause)
		wantStatus(t, err, http.StatusBadRequest)
	}

	present = large
	_, err := a.Login(t.Context(), "42", sessions.Options{Claims: map[string]any{"tenant": "acme"}})
	wantText(t, err, "too large")
	wantStatus(t, err, http.StatusInternalServerError)
	a.wantListed("42")
}

func TestDeviceStaysText(t *testing.T) {
	a := newApp(t, sessions.Config{MaxPerUser: 1})
	for device, want := range map[string]string{
		"Ada's <b>📱</b>":              "Ada's <b>📱</b>",
		"a\x00b\xffc\r\n\x1b":         "a\ufffdb\ufffdc\ufffd\ufffd\ufffd",
		strings.Repeat("€", 1000):     strings.Repeat("€", 85),
		strings.Repeat("\xff", 1<<20): strings.Repeat("\ufffd", 85),
	} {
		must(a.Login(t.Context(), "ada", sessions.Options{Device: device, IP: device}))
		got := must(a.List(t.Context(), "ada"))[0]
		if got.Device != want || len(got.IP) > 64 || !utf8.ValidString(got.IP) {
			t.Errorf("got the device %q at %q, want %q", got.Device, got.IP, want)
		}
	}
}

func TestLogsAndRowsShowNoToken(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var shown bytes.Buffer
		log := slog.New(slog.NewJSONHandler(&shown, nil))
		a := newApp(t, sessions.Config{}, func(c *guard.Config) { c.Logger = log })
		first := a.login("ada")
		second := a.refresh(first)

		log.Info("login", "tokens", second, "pointer", &second)
		fmt.Fprintf(&shown, "%v %+v %#v %s %v", second, second, second, &second, []sessions.Tokens{second})
		fmt.Fprintf(&shown, "%+v", a.rows())
		fmt.Fprintf(&shown, "%+v", sessions.From(loginRequest(second)))
		a.rotateTwice(second)
		fmt.Fprint(&shown, a.tryRefresh(first))

		for _, raw := range []string{first.RefreshToken, second.RefreshToken, second.AccessToken} {
			if strings.Contains(shown.String(), raw[len(raw)-20:]) {
				t.Errorf("a token shows in %s", &shown)
			}
		}
	})
}

func TestAnArgumentThatIsNoUserIsAnError(t *testing.T) {
	a := newApp(t, sessions.Config{})
	ctx, kept := t.Context(), a.login("1234567")
	wantCause := func(err error, cause string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("got the error %v, want one with %q", err, cause)
		}
	}

	for user, cause := range map[string]string{
		fmt.Sprint(1234567.0): "float64", kept.AccessToken: "whole token", kept.RefreshToken: "token",
	} {
		wantCause(a.EndOthers(ctx, user, kept.SessionID), cause)
		wantCause(a.ForceRefresh(ctx, user), cause)
		wantCause(a.Forget(ctx, user), cause)
	}
	wantCause(a.EndOthers(ctx, kept.SessionID, "1234567"), "pass the user first")
}
