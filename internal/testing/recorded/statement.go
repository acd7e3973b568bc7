package recorded

// This file starts guards on the lists of an application that was renamed from "former" to "shop".

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

// StatementLifetime is the lifetime of the lists that .ci/recorder/statement.go describes.
const StatementLifetime = time.Hour

// GuardOpener starts a guard with the given settings on a recorded list.
type GuardOpener func(guard.Config) (*guard.Guard, error)

// GuardNamed returns the settings of the renamed application, but with these names, and without a refresh window.
func GuardNamed(name string, aliases ...string) guard.Config {
	return guard.Config{
		Secret:    Secret,
		Lifetime:  StatementLifetime,
		UserClaim: "uid",
		Issuer:    token.TrustedIssuer{Issuer: name, IssuerAliases: aliases},
		Logger:    quiet,
	}
}

// Shop returns the settings that the application of .ci/recorder/statement.go has had last.
func Shop() guard.Config {
	cfg := GuardNamed("shop", "former")
	cfg.Issuer.RefreshWindow = 50 * time.Minute
	return cfg
}

// ShopToken returns a token of the renamed application.
func ShopToken(t testing.TB, user string, issuedAt time.Time, lifetime time.Duration) string {
	claims := jwt.MapClaims{
		"iss": "shop", "uid": user, "sid": "phone", "iat": issuedAt.Unix(), "exp": issuedAt.Add(lifetime).Unix(),
	}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(Secret)
	check(t, err)
	return raw
}

// WantRefusal checks that a guard with cfg does not start, and that its error contains cause.
func WantRefusal(t testing.TB, open GuardOpener, cfg guard.Config, cause string) {
	t.Helper()
	g, err := open(cfg)
	if err == nil {
		g.Close()
	}
	if !strings.Contains(fmt.Sprint(err), cause) {
		t.Errorf("the start as %q returns %v, want an error with %q", cfg.Issuer.Issuer, err, cause)
	}
}

// WantStatement checks that the statement in a store, such as "data", keeps its meaning. A record does not show its
// issuer's name, so only the statement can refuse these guards. The caller must be in the recording's bubble.
func (r *Recording) WantStatement(t testing.TB, open GuardOpener, store string) {
	otherClaim := GuardNamed("shop", "former")
	otherClaim.UserClaim = "email"
	WantRefusal(t, open, otherClaim, "UserClaim")
	WantRefusal(t, open, GuardNamed("other"), "is new")
	WantRefusal(t, open, GuardNamed("shop"), "would not look up")
	WantRefusal(t, open, GuardNamed("former"), "would not look up")

	g, err := open(Shop())
	check(t, err)
	defer g.Close()
	for user, want := range map[string]error{"ada": nil, "mallory": token.ErrSuspended, "eve": token.ErrSuspended} {
		if _, err := g.Check(t.Context(), ShopToken(t, user, time.Now(), time.Minute)); !errors.Is(err, want) {
			t.Errorf("the token of %s gets %v, want %v", user, err, want)
		}
	}

	var window struct{ Before, After time.Time }
	r.Decode(t, "statement/"+store+".json", &window)
	_, err = g.CheckRefresh(t.Context(), ShopToken(t, "ada", window.Before, time.Second))
	if !errors.Is(err, token.ErrExpired) {
		t.Errorf("the refresh of an expired token from before the window gets %v", err)
	}
	if _, err := g.CheckRefresh(t.Context(), ShopToken(t, "ada", window.After, time.Second)); err != nil {
		t.Errorf("the refresh of an expired token from within the window gets %v", err)
	}
}
