package apiwindow

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTheVerdict(t *testing.T) {
	const (
		allClear = "It was never accepted. It was refused within 2 ms"
		covers   = "This covers only GET /me: other routes were not tested, and rare faults are not excluded"
		checked  = "The run checked only GET /me"
		nextRun  = "Next, run again with --check at other routes that serve data"
		endIt    = "Make the logout end the thief's copy on the server, so that no concurrent request can restore it, " +
			"or raise --time-out to see whether a cache expires later"
		endAll  = "Make the logout end the whole session, with its newer "
		lookFor = "Look for a replica or worker that misses logouts or has a cache, " +
			"or for a concurrent request that restores the session"
		escapes = "a thief who refreshes before the logout keeps access: "
	)
	windows := []time.Duration{2 * ms, 2 * ms}
	ended := Trial{Windows: windows, Never: []bool{false, false}}
	endless := Trial{Windows: windows, Never: []bool{true, true}}
	partly := Trial{Windows: windows, Never: []bool{false, true}}
	renewed := Trial{Windows: windows, Never: ended.Never, Renewed: true}
	late := Trial{Windows: []time.Duration{90 * ms}, HasOutlivedAnswer: true}

	for name, test := range map[string]struct {
		change   func(*facts)
		mustFail bool
		want     []string
	}{
		"20 logouts without a fault": {
			change: func(*facts) {},
			want:   []string{allClear + " (median of 20 logouts)", covers, nextRun},
		},
		"19 logouts": {
			change: func(f *facts) { f.trials = f.trials[:19] },
			want: []string{allClear + " (median of 19 logouts)", covers,
				"19 logouts are too few, so run for longer: --duration 5m1s --rounds 1 should give 20 or more"},
		},
		"one logout, with the only token": {
			change: func(f *facts) {
				f.trials = f.trials[:1]
				f.isExhausted = true
			},
			want: []string{allClear + " (median of 1 logout)", covers,
				"1 logout is too few, so run again with 20 accounts for {n}, or 25 lines in --tokens-file"},
		},
		"tokens that were not tried": {
			change: func(f *facts) {
				f.checkCaveat = "A was not tried"
				f.refreshCaveat = "B was not tried"
			},
			want: []string{allClear + " (median of 20 logouts)", covers + "; A was not tried; B was not tried",
				nextRun + ", and add --refresh, and try the new token by hand after a logout"},
		},
		"a part with a window, and a newer token that only ends later": {
			change: func(f *facts) {
				f.trials[3].Way = "only cookie:a"
				f.hasRefresh = true
				f.early = &late
			},
			want: []string{"A thief who refreshed before a logout still got in for 90 ms; " +
				"otherwise, it was never accepted. It was refused within 2 ms (median of 20 logouts); " +
				"the thief got in with only cookie:a; the refresh token was refused", covers, nextRun},
		},
		"a newer token that ends in time": {
			change: func(f *facts) { f.early = &ended },
			want:   []string{allClear + " (median of 20 logouts)", covers, nextRun},
		},
		"a newer token that never ends": {
			change:   func(f *facts) { f.early = &partly },
			mustFail: true,
			want: []string{escapes + "that thief's new access token still worked 10s after the logout",
				checked, endAll + "access tokens"},
		},
		"a thief who can refresh again": {
			change:   func(f *facts) { f.early = &renewed },
			mustFail: true,
			want: []string{escapes + "after the logout, that thief refreshed again and got a working token",
				checked, endAll + "refresh tokens"},
		},
		"a refresh token that outlives one logout": {
			change:   func(f *facts) { f.trials[7] = renewed },
			mustFail: true,
			want: []string{"the refresh token outlives the logout: it gave a working token after 1 of 20 logouts",
				checked, "Make the logout end the refresh token too"},
		},
		"a logout that ends nothing": {
			change: func(f *facts) {
				f.trials = Trials{endless, endless}
				f.trials[1].Renewed = true
			},
			mustFail: true,
			want: []string{"the logout does not end this token, or needs a longer --time-out: " +
				"after 2 of 2 logouts, the token still worked 10s later, and the refresh token outlives the logout too",
				checked, endIt},
		},
		"a logout that ends nothing, and a token that renews itself": {
			change: func(f *facts) {
				f.trials = Trials{endless}
				f.trials[0].Renewed = true
				f.renewsItself = true
			},
			mustFail: true,
			want: []string{"the logout does not end this token, or needs a longer --time-out: after 1 of 1 logout, " +
				"the token still worked 10s later, and the logged-out token still renews itself", checked, endIt},
		},
		"a cookie that lives on": {
			change: func(f *facts) {
				f.trials = Trials{endless}
				f.trials[0].Way = "only cookie:a"
				f.refreshCaveat = "B was not tried"
			},
			mustFail: true,
			want: []string{"the logout does not end the whole login, or needs a longer --time-out: " +
				"after 1 of 1 logout, a part of the login still worked 10s later. The thief got in with only cookie:a",
				checked + "; B was not tried", endIt},
		},
		"a replica that misses a logout": {
			change:   func(f *facts) { f.trials[7] = partly },
			mustFail: true,
			want: []string{"after 1 of 20 logouts, the token still worked 10s later, " +
				"at 1 of 2 replicas, most often at http://b", checked, lookFor},
		},
		"a worker that misses every logout": {
			change: func(f *facts) {
				f.trials = Trials{endless}
				f.hasWorkers = true
			},
			mustFail: true,
			want: []string{"the logout does not end this token, or needs a longer --time-out: " +
				"after 1 of 1 logout, the token still worked 10s later", checked, lookFor},
		},
		"a race behind one URL": {
			change: func(f *facts) {
				f.trials = Trials{{Never: []bool{false}}, {Never: []bool{true}}}
				f.replicas = 1
			},
			mustFail: true,
			want: []string{"some logouts do not end their token, or need a longer --time-out: " +
				"after 1 of 2 logouts, the token still worked 10s later", checked, lookFor},
		},
		"a token that works again": {
			change:   func(f *facts) { f.revival = errors.New("it works again") },
			mustFail: true,
			want: []string{"it works again", checked, "Look for a worker that misses or forgets logouts, " +
				"a login that revives old tokens, or a rate limit that caused the earlier refusals"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := facts{
				check: "GET /me", timeout: 10 * time.Second, replicas: 2, worstReplica: "http://b",
				trials: slices.Repeat(Trials{ended}, 20), summary: allClear, pace: 10 * time.Second,
			}
			test.change(&f)

			text, hasFailed := f.verdict()
			if want := strings.Join(test.want, ". ") + "."; text != want || hasFailed != test.mustFail {
				t.Errorf("got  %v: %s\nwant %v: %s", hasFailed, text, test.mustFail, want)
			}
			if sentences := strings.Count(text, ". ") + 1; sentences > 4 {
				t.Errorf("the verdict has %d sentences", sentences)
			}
		})
	}
}
