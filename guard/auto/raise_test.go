package auto

import (
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

func living(lifetime time.Duration) guard.Config {
	return guard.Config{Secret: app.Secret, Lifetime: lifetime}
}

func mintFor(user string, lifetime time.Duration) string {
	now := time.Now()
	claims := jwt.MapClaims{"sub": user, "iat": now.Unix(), "exp": now.Add(lifetime).Unix()}
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(app.Secret))
}

// logOutAda returns in a later second than that of any earlier token.
func (r *running) logOutAda(t *testing.T) {
	t.Helper()
	if err := fixtures.UntilConfirmed(func() error { return r.LogoutUser(t.Context(), "ada") }); err != nil {
		t.Fatal(err)
	}
}

// A logout under the former lifetime expires before a token that was too long for it, so that token stays refused.
func TestRaisingLifetimeRevivesNothing(t *testing.T) {
	t.Parallel()
	parent := freeAddr()
	environ := []string{withKey, alone, "RESCIND_DATA_DIR=" + t.TempDir(), "RESCIND_FOLLOW_LISTEN=" + parent}
	r := startWith(t, living(time.Hour), environ...)
	want := map[string]error{
		mintFor("ada", 2*time.Hour): token.ErrLifetime,
		mintFor("bob", time.Hour):   nil,

		mintFor("bob", time.Hour+5*time.Second): nil,
		mintFor("bob", time.Hour+6*time.Second): token.ErrLifetime,
	}

	// The lifetime is raised twice, and a mere restart follows.
	for _, lifetime := range []time.Duration{2 * time.Hour, 24 * time.Hour, 24 * time.Hour} {
		r.logOutAda(t)
		r.stop(t)
		r = startWith(t, living(lifetime), environ...)
		want[mintFor("bob", lifetime)] = nil
		want[mintFor("bob", lifetime+5*time.Second)] = nil

		follower := startWith(t, living(0), withKey, "RESCIND_CLUSTER_FOLLOW="+parent)
		for raw, err := range want {
			r.expect(t, raw, err)
			follower.await(t, raw, err)
		}
		follower.stop(t)
		want[mintFor("ada", lifetime+time.Hour)] = token.ErrLifetime
	}
}

func TestRaisingLifetimeInMemoryRevivesNothing(t *testing.T) {
	t.Parallel()
	environ := []string{withKey, natsURL(t, "")}
	old := startWith(t, living(time.Hour), environ...)
	tooLong, good := mintFor("ada", 2*time.Hour), mintFor("bob", time.Hour)
	old.logOutAda(t)

	next := startWith(t, living(2*time.Hour), environ...)
	next.await(t, tooLong, token.ErrLifetime)
	next.await(t, good, nil)
	next.await(t, mintFor("bob", 2*time.Hour), nil)
}

func TestAFirstDeploymentMayCorrectItsLifetime(t *testing.T) {
	t.Parallel()
	environ := []string{withKey, alone, "RESCIND_DATA_DIR=" + t.TempDir()}
	r := startWith(t, living(time.Hour), environ...)
	long := mintFor("bob", 2*time.Hour)
	r.logOutAda(t)
	r.stop(t)

	r = startWith(t, living(2*time.Hour), environ...)
	r.expect(t, long, token.ErrLifetime)
	r.stop(t)

	emptyUntil := "RESCIND_STORE_EMPTY_UNTIL=" + time.Now().Add(time.Hour).Format(time.RFC3339)
	startWith(t, living(2*time.Hour), append(environ, emptyUntil)...).expect(t, long, nil)
}

func TestAScriptWithAShorterLifetimeRaisesNothing(t *testing.T) {
	t.Parallel()
	environ := []string{withKey, natsURL(t, "")}
	api := startWith(t, living(2*time.Hour), environ...)
	long := mintFor("bob", 2*time.Hour)
	api.logOutAda(t)

	script := startWith(t, living(time.Hour), environ...)
	script.logOutAda(t)
	api.await(t, long, nil)
	startWith(t, living(2*time.Hour), environ...).await(t, long, nil)
}
