package sessions_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

var yearDays = flag.Int("year.days", 0, "how many days TestAYearOfSessions runs at full size, at least 120")

const refreshEvery = 15 * time.Minute

// Each month, every user does these things so often, at random times.
const (
	loginsPerUser      = 4.0 // The limit is three devices, so many logins end a session.
	logoutsPerUser     = 1.0
	passwordsPerUser   = 0.1
	roleChangesPerUser = 1.0
)

// TestAYearOfSessions runs a real replica in virtual time. One device of each user refreshes every quarter of an hour,
// and the others are abandoned. The table and the list must level off. Without -year.days, the month is short.
func TestAYearOfSessions(t *testing.T) {
	const users = 40
	month := fixtures.Sample(2*time.Hour, 4*time.Hour)
	months := 4
	if *yearDays > 0 {
		if *yearDays < 120 {
			t.Fatal("this run is too short to show that the list levels off; set -year.days to at least 120")
		}
		month = 30 * 24 * time.Hour
		months = *yearDays / 30
	}
	synctest.Test(t, func(t *testing.T) {
		config := cluster.Config{Memory: &cluster.Memory{}, MaxLifetime: month, Logger: quiet}
		node := must(cluster.Open(t.Context(), config))
		defer node.Close()
		withRows := memberWithStore{Node: node, store: sessionstore.NewMemory()}
		time.Sleep(time.Minute) // The list refuses logins from before its start.
		a := appOn(t, withRows, sessions.Config{MaxPerUser: 3}, func(c *guard.Config) { c.Lifetime = month })
		defer a.guard.Close()
		y := year{app: a, random: rand.New(rand.NewPCG(1, 1)), month: month, active: make([]device, users)}

		var rows, records []int
		for start := time.Now(); len(rows) < months; time.Sleep(refreshEvery) {
			for user := range y.active {
				y.live(user)
			}
			if time.Since(start) >= time.Duration(len(rows)+1)*month {
				rows = append(rows, len(a.rows()))
				records = append(records, node.Status().Records)
			}
		}
		t.Logf("%d users, %d refreshes; at the end of each month: rows %v, records %v", users, y.refreshes, rows, records)

		// Only a logout takes a record for long, and the list keeps it a little longer than the month.
		const logouts = logoutsPerUser + passwordsPerUser
		if most, limit := slices.Max(records), int(2*logouts*float64(users)); most > limit {
			t.Errorf("the list has grown to %d records, want at most %d", most, limit)
		}

		// The row of an ended session stays until its access token has expired and the sweep has come, which
		// can take an hour in so small a table. In a short month, those rows are many.
		const lingers = 2 * time.Hour
		lingering := int(loginsPerUser * users * lingers.Hours() / month.Hours())
		if most, limit := slices.Max(rows), 3*users+max(lingering, users/2); most > limit {
			t.Errorf("the table has grown to %d rows, want at most %d", most, limit)
		}
	})
}

type year struct {
	app
	random    *rand.Rand
	month     time.Duration
	active    []device // This is the device that each user uses now.
	refreshes int
}

type device struct {
	tokens   sessions.Tokens
	loggedIn time.Time // It is zero after a logout.
}

// live plays a quarter of an hour of one user.
func (y *year) live(i int) {
	ctx := y.t.Context()
	user := fmt.Sprint("user", i)
	d := &y.active[i]
	happens := func(perMonth float64) bool {
		return y.random.Float64() < perMonth*float64(refreshEvery)/float64(y.month)
	}

	if d.loggedIn.IsZero() || happens(loginsPerUser) {
		*d = device{tokens: y.login(user), loggedIn: time.Now()}
	}
	tokens, err := y.Refresh(ctx, d.tokens.RefreshToken)
	if token.Status(err) == http.StatusUnauthorized && time.Since(d.loggedIn) > y.month-time.Second {
		*d = device{}
		return
	}
	wantNil(y.t, err)
	d.tokens = tokens
	y.refreshes++

	switch {
	case happens(logoutsPerUser):
		wantNil(y.t, y.guard.LogoutToken(ctx, tokens.RefreshToken))
		*d = device{}
	case happens(passwordsPerUser):
		wantNil(y.t, y.guard.LogoutUser(ctx, user))
		*d = device{}
	case happens(roleChangesPerUser):
		wantNil(y.t, y.ForceRefresh(ctx, user))
	}
}

// memberWithStore is a member without a database that keeps sessions all the same.
type memberWithStore struct {
	*cluster.Node
	store sessionstore.Store
}

func (n memberWithStore) SessionStore() sessionstore.Store { return n.store }
