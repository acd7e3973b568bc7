package guard_test

import (
	"crypto/rand"
	"flag"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/base/defaults"
	"rescind/internal/network/admission"
	"rescind/token"
)

var yearDays = flag.Int("year.days", 0, "how many days TestAYearOfRefreshes runs at full size, at least 90")

const (
	refreshEvery = 15 * time.Minute
	linkLifetime = time.Hour
)

// fleet is the size of a run. Tokens last a month, and each device logs in once a month.
type fleet struct {
	devices, maxRecords int
	month, runs         time.Duration
}

// Each month, these shares of the devices do something besides their login.
const (
	logoutsPerDevice   = 0.5 // The other devices abandon their sessions.
	passwordsPerDevice = 0.1
	singlesPerDevice   = 0.1 // logouts of tokens without sid
	linksPerDevice     = 1.0
)

// expectedRecords is the formula of docs/reference/scale.md, with rates per month and times in months.
func (f fleet) expectedRecords() int {
	const sessionLength, lifetime = 1, 1
	logins := float64(f.devices)
	sessions := 2 * logins * (sessionLength + lifetime)
	logouts := logins * (logoutsPerDevice + 2*passwordsPerDevice) * lifetime
	singles := 5 * logins * (singlesPerDevice*lifetime + linksPerDevice*float64(linkLifetime)/float64(f.month))
	return int(sessions + logouts + singles)
}

// TestAYearOfRefreshes lets devices refresh every quarter of an hour, in virtual time, at a real replica. Without
// -year.days, it shortens the month and the fleet, and gives the list less than one record for each refresh of a month.
func TestAYearOfRefreshes(t *testing.T) {
	f := fleet{devices: 50, maxRecords: 500, month: 4 * time.Hour, runs: 14 * time.Hour}
	if *yearDays > 0 {
		if *yearDays < 90 {
			t.Fatal("this run is too short to show that the list levels off; set -year.days to at least 90")
		}
		f = fleet{devices: 1000, month: 30 * 24 * time.Hour, runs: time.Duration(*yearDays) * 24 * time.Hour}
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(128 << 20)) // The guard fits its caches to that limit.
		f.maxRecords = admission.ProcessMemoryLimit().Records(defaults.MaxRevocations)
	}
	log := captureLog(t)
	synctest.Test(t, func(t *testing.T) {
		node := must(cluster.Open(t.Context(), cluster.Config{
			Drivers: drivers,
			Memory:  &cluster.Memory{}, MaxRevocations: f.maxRecords, MaxLifetime: f.month, Logger: slog.Default(),
		}))
		defer node.Close()
		g := must(guard.New(t.Context(), node, guard.Config{
			Secret: secret, Lifetime: f.month, Issuer: token.TrustedIssuer{AuthTime: true},
		}))
		defer g.Close()
		devices, perMonth := make([]phone, f.devices), int(f.month/refreshEvery)
		var peaks []int // of each month
		for round := 0; round < int(f.runs/refreshEvery) && !t.Failed(); round++ {
			due := time.Now().Add(refreshEvery)
			for i := range devices {
				// The devices' logins are spread over the month.
				devices[i].act(t, g, f, i, (round+perMonth-i*perMonth/f.devices)%perMonth == 0)
			}
			if round%perMonth == 0 {
				peaks = append(peaks, 0)
				var memory runtime.MemStats
				runtime.GC()
				runtime.ReadMemStats(&memory)
				t.Logf("month %d begins with %d records and %d MiB of heap", len(peaks), node.Status().Records,
					memory.HeapAlloc>>20)
				if memory.HeapAlloc > 64<<20 && *yearDays > 0 {
					t.Error("the heap may grow to twice that, which exceeds 128 MiB")
				}
			}
			peaks[len(peaks)-1] = max(peaks[len(peaks)-1], f.maxRecords-node.FreeCapacity())
			time.Sleep(time.Until(due))
		}
		expected := f.expectedRecords()
		t.Logf("the months' peaks are %v, and the formula gives %d", peaks, expected)
		for _, peak := range peaks[min(2, len(peaks)):] {
			if peak > expected*102/100 || peak < expected*80/100 {
				t.Errorf("the list does not level off at the formula's size")
			}
		}
		for line := range strings.Lines(log.String()) {
			if strings.Contains(line, "level=ERROR") || strings.Contains(line, "two thirds full") {
				t.Error(line)
			}
		}
	})
}

// phone is the only device of its user.
type phone struct {
	session claims // nil before the first login
	refresh string
	logins  int
}

// act refreshes the device's token, or logs in again.
func (d *phone) act(t *testing.T, g *guard.Guard, f fleet, number int, logsIn bool) {
	ctx, user := t.Context(), fmt.Sprint("user", number)
	issue := func(extra claims, life time.Duration) string {
		return mint(merged(claims{"sub": user, "jti": rand.Text(), "exp": time.Now().Add(life).Unix()}, extra))
	}
	switch {
	case logsIn:
		d.logins++
		isTurn := func(share float64) bool { return (number+d.logins)%int(1/share) == 0 }
		now := time.Now()
		link := guard.Claims{Raw: issue(nil, linkLifetime), IssuedAt: now, ExpiresAt: now.Add(linkLifetime)}
		wantErr(t, g.UseOnce(ctx, link), nil)
		wantErr(t, g.UseOnce(ctx, link), token.ErrConsumed)
		if d.session != nil && isTurn(logoutsPerDevice) {
			wantErr(t, g.LogoutToken(ctx, d.refresh), nil)
			wantErr(t, errOf(g.Rotate(ctx, d.refresh)), token.ErrRevoked)
		}
		if isTurn(singlesPerDevice) {
			wantErr(t, g.LogoutToken(ctx, issue(nil, f.month)), nil)
		}
		if isTurn(passwordsPerDevice) {
			wantErr(t, g.LogoutUser(ctx, user), nil)
		}
		d.session = claims{"sid": rand.Text(), "auth_time": time.Now().Unix(), "token_type": "refresh"}
	case d.session == nil:
		return
	default:
		wantErr(t, errOf(g.Rotate(ctx, d.refresh)), nil)
	}
	d.refresh = issue(d.session, f.month)
}
