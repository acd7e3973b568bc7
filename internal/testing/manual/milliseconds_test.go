package manual_test

import (
	"crypto/rand"
	"encoding/json"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

// configWithMilliseconds applies the sample of guard.md, and undoes its global part at the end of the test.
func configWithMilliseconds(t *testing.T) (cfg guard.Config) {
	usual := jwt.TimePrecision
	t.Cleanup(func() { jwt.TimePrecision = usual })
	useMilliseconds(&cfg)
	return cfg
}

// mintDated mints a token of the user ada now. login is its auth_time.
func (a application) mintDated(login any) string {
	now := time.Now()
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "ada", "sid": rand.Text(), "auth_time": login,
		"iat": jwt.NewNumericDate(now), "exp": jwt.NewNumericDate(now.Add(tokenLife)),
	}).SignedString(a.secret)
	a.succeed(err)
	return raw
}

// refreshDated copies auth_time as the page says. It does not check the token, as a lagging replica might not.
func (a application) refreshDated(raw string) string {
	claims := jwt.MapClaims{}
	_, _, err := jwt.NewParser().ParseUnverified(raw, claims)
	a.succeed(err)
	return a.mintDated(claims["auth_time"].(float64))
}

// The logouts fall on each millisecond of a second, because a float64 rounds each of them differently.
func TestLogoutWithMillisecondsDoesNotWait(t *testing.T) {
	withApplication(t, configWithMilliseconds(t), func(a application) {
		for range 1000 {
			began := time.Now()
			thief := a.mintDated(jwt.NewNumericDate(began))
			a.succeed(a.guard.LogoutUser(a.t.Context(), "ada"))
			if took := time.Since(began); took != time.Millisecond {
				a.t.Fatalf("the logout takes %v", took)
			}

			a.expectCheck(thief, token.ErrRevoked)
			a.expectCheck(a.refreshDated(thief), token.ErrRevoked)
			owner := a.mintDated(jwt.NewNumericDate(time.Now()))
			a.expectCheck(owner, nil)
			a.expectCheck(a.refreshDated(owner), nil)
		}
	})
}

// Once golang-jwt parses exactly, the page can drop its advice on auth_time.
func TestParsedNumericDateCanLoseAMillisecond(t *testing.T) {
	configWithMilliseconds(t)
	var parsed jwt.NumericDate
	if err := json.Unmarshal([]byte("1800000000.001"), &parsed); err != nil {
		t.Fatal(err)
	}
	if got := parsed.UnixMilli(); got != 1800000000000 {
		t.Errorf("golang-jwt has parsed %d ms", got)
	}
}
