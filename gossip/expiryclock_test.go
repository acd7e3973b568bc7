package gossip

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"rescind"
)

// A lead of the wall clock is confirmed after one steady hour, whatever came before. A clock that goes back is
// accepted at once.
func TestExpiryClock(t *testing.T) {
	const day = 24 * time.Hour
	wall := func(ahead time.Duration) rescind.Millis { return rescind.Millis(1_790_000_000_000).Add(ahead) }
	type reading struct {
		at, ahead time.Duration // the monotonic time, and the wall clock's lead over it
	}
	for name, c := range map[string]struct {
		readings []reading
		want     time.Duration // the expiry clock's final lead over the monotonic clock
	}{
		"even":                           {[]reading{{time.Minute, 0}, {2 * time.Hour, 0}}, 0},
		"a day ahead for a minute":       {[]reading{{time.Minute, day}}, 0},
		"a day ahead for nearly an hour": {[]reading{{time.Minute, day}, {time.Hour, day}}, 0},
		"a day ahead for an hour":        {[]reading{{time.Minute, day}, {61 * time.Minute, day}}, day},
		"and set right": {[]reading{
			{time.Minute, day}, {61 * time.Minute, day}, {62 * time.Minute, 0},
		}, 0},
		"and ahead again": {[]reading{
			{time.Minute, day}, {61 * time.Minute, day}, {62 * time.Minute, 0}, {63 * time.Minute, day},
			{122 * time.Minute, day},
		}, 0},
		"set right in between": {[]reading{
			{time.Minute, day}, {40 * time.Minute, 0}, {41 * time.Minute, day}, {100 * time.Minute, day},
		}, 0},
		"ever further ahead": {[]reading{
			{time.Minute, day}, {40 * time.Minute, 2 * day}, {80 * time.Minute, 3 * day}, {120 * time.Minute, 4 * day},
		}, 0},
		"half a minute ahead for a minute": {[]reading{{time.Minute, 20 * time.Second}}, 0},
		"creeping ahead, but within an hour": {[]reading{
			{time.Minute, time.Second}, {30 * time.Minute, 2 * time.Second}, {61 * time.Minute, 3 * time.Second},
		}, time.Second},
		"a day back":         {[]reading{{time.Minute, -day}}, -day},
		"back and set right": {[]reading{{time.Minute, -day}, {2 * time.Minute, 0}}, -day},
		"back and right for an hour": {[]reading{
			{time.Minute, -day}, {2 * time.Minute, 0}, {62 * time.Minute, 0},
		}, 0},
	} {
		core := New(Config{Origin: 1, Epoch: 1, ExpiryTime: wall(0)}, 0, wall(0))
		for _, r := range c.readings {
			core.Tick(r.at, wall(r.at+r.ahead))
		}
		last := c.readings[len(c.readings)-1].at
		if at, _ := core.ExpiryTime(last); at != wall(last+c.want) {
			t.Errorf("%s: lapsing is %v ahead, want %v", name, time.Duration(at-wall(last))*time.Millisecond, c.want)
		}
	}
}

// After a restart, the stored time applies until the clock has run for an hour, however long the node was off. A new
// data directory expires nothing during that hour.
func TestExpiryClockAfterAStart(t *testing.T) {
	now := rescind.Millis(1_790_000_000_000)
	for name, confirmed := range map[string]rescind.Millis{
		"off for three days": now.Add(-72 * time.Hour), "a new data directory": 0,
	} {
		core := New(Config{Origin: 1, Epoch: 1, ExpiryTime: confirmed}, 0, now)
		core.Tick(59*time.Minute, now.Add(59*time.Minute))
		if at, _ := core.ExpiryTime(59 * time.Minute); at != confirmed.Add(59*time.Minute) {
			t.Errorf("%s: within the hour records expire at %v", name, at.Time())
		}
		core.Tick(time.Hour, now.Add(time.Hour))
		if at, _ := core.ExpiryTime(time.Hour); at != now.Add(time.Hour) {
			t.Errorf("%s: after the hour records expire at %v", name, at.Time())
		}
	}
	// A wrong clock was trusted, and was corrected while the node was off.
	core := New(Config{Origin: 1, Epoch: 1, ExpiryTime: now.Add(72 * time.Hour)}, 0, now)
	if at, _ := core.ExpiryTime(0); at != now {
		t.Errorf("a data directory whose clock was ahead: records expire at %v", at.Time())
	}
}

const trialStart = rescind.Millis(1_790_000_000_000)

// restarter runs one core after another, and carries over what a node stores.
type restarter struct {
	wall      rescind.Millis
	confirmed rescind.Millis
	trials    []byte
}

// run simulates one process run. It reads the clock once a minute, and calls its callback before each reading.
func (r *restarter) run(t *testing.T, d time.Duration, during func(*Core, time.Duration)) {
	t.Helper()
	trials, err := DecodeClockTrials(r.trials)
	if err != nil {
		t.Fatal(err)
	}
	boot := 7 * time.Second // Each run has its own monotonic clock.
	core := New(Config{Origin: 1, Epoch: 1, ExpiryTime: r.confirmed, ClockTrials: trials}, boot, r.wall)
	for now := boot + time.Minute; now <= boot+d; now += time.Minute {
		r.wall = r.wall.Add(time.Minute)
		if during != nil {
			during(core, now)
		}
		core.Tick(now, r.wall)
		r.confirmed, _ = core.ExpiryTime(now)
		r.trials = core.ClockTrials(now).Encode()
	}
}

func TestClockTrialsAccumulate(t *testing.T) {
	const day = 24 * time.Hour
	type run struct{ step, lasts time.Duration } // The wall clock moves by step before the run.
	const third = 20 * time.Minute
	for name, c := range map[string]struct {
		runs   []run
		behind time.Duration // how far the expiry clock is behind the wall clock at the end
	}{
		"a lead for less than an hour":     {[]run{{day, third}, {0, third}, {0, third - time.Minute}}, day},
		"a lead for an hour":               {[]run{{day, third}, {0, third}, {0, third}}, 0},
		"downtime is not running time":     {[]run{{day, third}, {day, third}}, 2 * day},
		"a later jump has its own trial":   {[]run{{day, third}, {0, third}, {300 * day, third}}, 300 * day},
		"and passes it after its own hour": {[]run{{day, third}, {day, third}, {0, third}, {0, third}}, 0},
		"set right in between":             {[]run{{day, 2 * third}, {-day, time.Minute}, {day, 2 * third}}, day},
		"partly set right":                 {[]run{{2 * day, third}, {-day, third}, {day, third}}, day},
		"a long run after a short one":     {[]run{{day, third}, {day, time.Hour}}, 0},
	} {
		r := restarter{wall: trialStart, confirmed: trialStart}
		for _, run := range c.runs {
			r.wall = r.wall.Add(run.step)
			r.run(t, run.lasts, nil)
		}
		if behind := time.Duration(r.wall-r.confirmed) * time.Millisecond; behind != c.behind {
			t.Errorf("%s: the confirmed clock is %v behind, want %v", name, behind, c.behind)
		}
	}
}

func TestContradictionEndsResumedTrials(t *testing.T) {
	r := restarter{wall: trialStart.Add(24 * time.Hour), confirmed: trialStart}
	r.run(t, 50*time.Minute, nil)
	r.run(t, time.Minute, func(c *Core, now time.Duration) { c.expiry.observe(now, c.wall.offset, true) })
	r.run(t, 50*time.Minute, nil)
	if want := trialStart.Add(101 * time.Minute); r.confirmed != want {
		t.Errorf("the confirmed clock shows %v, want %v", r.confirmed.Time(), want.Time())
	}
}

// TestClockTrialsAgainstEveryReading compares the trials with the plain rule, which keeps every reading: the confirmed
// lead never exceeds the smallest lead of the last hour of running time. With only downtime between the runs, it also
// never falls below the lead of two hours before.
func TestClockTrialsAgainstEveryReading(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		goesBack := seed%2 == 0
		r := restarter{wall: trialStart, confirmed: trialStart}
		var leads []rescind.Millis // the wall clock minus the running time, for each minute of running
		for range 100 {
			step := time.Duration(random.IntN(1000)) * time.Minute
			if goesBack {
				step -= 400 * time.Minute
			}
			r.wall = r.wall.Add(step)
			minutes := 1 + random.IntN(1+int(seed))
			lead := r.wall.Add(-time.Duration(len(leads)) * time.Minute)
			for range minutes {
				leads = append(leads, lead)
			}
			r.run(t, time.Duration(minutes)*time.Minute, nil)
			confirmed := r.confirmed.Add(-time.Duration(len(leads)) * time.Minute)
			for _, lead := range leads[max(0, len(leads)-60):] {
				if confirmed > lead {
					t.Fatalf("seed %d: a lead was confirmed that the clock has not kept for an hour", seed)
				}
			}
			if n := len(leads); !goesBack && n > 120 && confirmed < leads[n-120] {
				t.Fatalf("seed %d: a lead is not confirmed after two hours", seed)
			}
		}
	}
}

func FuzzDecodeClockTrials(f *testing.F) {
	f.Add(ClockTrials{{trialStart, time.Minute}, {1<<63 - 1, 1<<63 - 1}}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		trials, err := DecodeClockTrials(b)
		if err != nil {
			return
		}
		if !bytes.Equal(trials.Encode(), b) {
			t.Error("the trials are encoded differently")
		}
		core := New(Config{Origin: 1, Epoch: 1, ClockTrials: trials}, time.Second, trialStart)
		if at, _ := core.ExpiryTime(time.Second); at > trialStart {
			t.Errorf("records expire at %v, ahead of the wall clock", at.Time())
		}
	})
}
