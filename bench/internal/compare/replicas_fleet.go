package compare

// This file has the trials of bench replicas that show what a replica costs in a large fleet with PostgreSQL.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

const (
	maxFleet = 130 // A deploy then stays within the server's connections.

	smallFleet, killedFleet = 10, 25
	manyRegistrations       = 1000
)

// addTrial adds one row to the table of a trial. run gets the prefix of the row's figures.
type addTrial func(name, key string, run func(f *fixture.Fixture, prefix string) error)

// addFleetTrial compares idle replicas of a large fleet with those of a small one, and with their two ingredients.
func (b *replicasBench) addFleetTrial(ctx context.Context, grid *report.Grid, add addTrial, ours, light replicaSystem) {
	grid.Title = "What an idle replica costs"
	grid.Columns = []report.Label{
		{"kB/s", "kb"}, {"% of a core", "percent_cpu"}, {"resident MB", "resident_mb"}, {"connections", "connections"},
		{"start of all, s", "start_s"}, {"CPU, times the small fleet", "ratio.cpu"}, {"memory, likewise", "ratio.memory"},
		{"start, times sqlguard", "ratio.start"}, {"traffic, times sqlguard plus memberlist", "ratio.traffic"},
	}
	grid.Caption = "Traffic is all bytes on loopback, with the packets' headers and the database, divided by the replicas."

	small := min(smallFleet, b.fleet)
	add(fmt.Sprint(small, " with auto"), "small", func(f *fixture.Fixture, prefix string) error {
		return b.measureFleet(ctx, f, prefix, ours, small)
	})
	add(fmt.Sprint(b.fleet, " with sqlguard"), "sqlguard", func(f *fixture.Fixture, prefix string) error {
		return b.measureFleet(ctx, f, prefix, light, b.fleet)
	})
	add(fmt.Sprint(b.fleet, " with bare memberlist"), "memberlist", func(f *fixture.Fixture, prefix string) error {
		return b.measureFleet(ctx, f, prefix, replicaSystem{start: startMemberlist, isFloor: true}, b.fleet)
	})
	add(fmt.Sprint(b.fleet, " with auto"), "large", func(f *fixture.Fixture, prefix string) error {
		if err := b.measureFleet(ctx, f, prefix, ours, b.fleet); err != nil {
			return err
		}
		const trial = databasePrefix + "fleet."
		b.r.Sample(trial+"sum.kb", b.r.Figures[trial+"sqlguard.kb"]+b.r.Figures[trial+"memberlist.kb"])
		b.r.Ratio(prefix+"ratio.traffic", prefix+"kb", trial+"sum.kb", report.Lower)
		b.r.Ratio(prefix+"ratio.cpu", prefix+"percent_cpu", trial+"small.percent_cpu", report.Lower)
		b.r.Ratio(prefix+"ratio.memory", prefix+"resident_mb", trial+"small.resident_mb", report.Lower)
		b.r.Ratio(prefix+"ratio.start", prefix+"start_s", trial+"sqlguard.start_s", report.Lower)
		return nil
	})
}

// measureFleet starts n replicas at once, and records what each costs while idle.
func (b *replicasBench) measureFleet(
	ctx context.Context, f *fixture.Fixture, prefix string, s replicaSystem, n int,
) error {
	d, err := s.start(ctx, f, n)
	if err == nil && !s.isFloor {
		_, err = d.serveApp(s)
	}
	if err != nil {
		return err
	}

	// The first replica creates the tables, or is the others' seed.
	if _, err := d.add(ctx, 1); err != nil {
		return err
	}
	began := time.Now()
	if _, err := d.add(ctx, n-1); err != nil {
		return err
	}
	b.r.Sample(prefix+"start_s", time.Since(began).Seconds())

	measure.Sleep(ctx, 3*b.idle) // The replicas join each other after they have become ready.
	before, _ := d.cpu()
	began = time.Now()
	traffic, err := trafficDuring(ctx, 3*b.idle)
	after, _ := d.cpu()
	b.r.Sample(prefix+"kb", traffic/float64(n))
	b.r.Sample(prefix+"percent_cpu", 100*(after-before).Seconds()/time.Since(began).Seconds()/float64(n))
	b.r.Sample(prefix+"resident_mb", residentMB(d.replicas))
	if err != nil || d.database == nil {
		return err
	}

	connections, err := d.database.number(ctx, "SELECT count(*) FROM pg_stat_activity WHERE client_port IS NOT NULL")
	b.r.Set(prefix+"connections", (connections-float64(d.database.admin.Stat().TotalConns()))/float64(n))
	return err
}

// measureKilledTraffic records the traffic of each idle replica, before and after one of them is killed.
func (b *replicasBench) measureKilledTraffic(
	ctx context.Context, f *fixture.Fixture, prefix string, s replicaSystem, n int,
) error {
	d, err := s.deploy(ctx, f, n)
	if err != nil {
		return err
	}
	measure.Sleep(ctx, 2*b.idle)
	before, err1 := trafficDuring(ctx, 2*b.idle)
	d.replicas[0].Crash()
	after, err2 := trafficDuring(ctx, 2*b.idle)

	b.r.Sample(prefix+"before_kb", before/float64(n))
	b.r.Sample(prefix+"after_kb", after/float64(n-1))
	b.r.Ratio(prefix+"ratio.before", prefix+"after_kb", prefix+"before_kb", report.Lower)
	return errors.Join(err1, err2)
}

// measureRows records how many rows the server reads for one idle replica, among few registrations and among many. The
// other registrations are inserted, and belong to no process.
func (b *replicasBench) measureRows(ctx context.Context, f *fixture.Fixture, prefix string, s replicaSystem) error {
	const register = `INSERT INTO rescind_peers SELECT 'rescind', hashint8extended(n, 0), '', 1e12
		FROM generate_series(2, %d) AS n ON CONFLICT DO NOTHING; ANALYZE rescind_peers`
	d, err := s.start(ctx, f, 1)
	if err != nil {
		return err
	}
	if _, err := d.serveApp(s); err != nil {
		return err
	}
	if _, err := d.add(ctx, 1); err != nil {
		return err
	}

	for _, registrations := range []int{smallFleet, manyRegistrations} {
		if _, err := d.database.admin.Exec(ctx, fmt.Sprintf(register, registrations)); err != nil {
			return err
		}
		measure.Sleep(ctx, 2*b.idle)
		before, err1 := d.database.number(ctx, rowsRead)
		measure.Sleep(ctx, 3*b.idle)
		after, err2 := d.database.number(ctx, rowsRead)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		b.r.Sample(fmt.Sprint(prefix, "n", registrations), (after-before)/(3*b.idle).Seconds())
	}
	many := fmt.Sprint(prefix, "n", manyRegistrations)
	b.r.Ratio(prefix+"ratio.few", many, fmt.Sprint(prefix, "n", smallFleet), report.Lower)
	return nil
}

// trafficDuring returns how many kilobytes a second the loopback interface carries during d.
func trafficDuring(ctx context.Context, d time.Duration) (float64, error) {
	before, err1 := loopbackBytes()
	began := time.Now()
	measure.Sleep(ctx, d)
	after, err2 := loopbackBytes()
	return (after - before) / 1000 / time.Since(began).Seconds(), errors.Join(err1, err2)
}

func loopbackBytes() (bytes float64, err error) {
	table, err := os.ReadFile("/proc/net/dev")
	if err != nil {
		return 0, fmt.Errorf("measuring traffic needs Linux: %w", err)
	}
	_, counters, _ := strings.Cut(string(table), " lo:")
	_, err = fmt.Sscan(counters, &bytes)
	return bytes, err
}

// startMemberlist prepares replicas that run only memberlist, and join the first of them.
func startMemberlist(_ context.Context, f *fixture.Fixture, _ int) (*deployment, error) {
	var seeds []string
	return &deployment{f: f, nextArgs: func() ([]string, error) {
		addr, err := proc.FreeAddr()
		args := append([]string{memberlistOnly, addr}, seeds...)
		if seeds == nil {
			seeds = []string{addr}
		}
		return args, err
	}}, nil
}

// joinMemberlist runs memberlist with encryption, and with the intervals that Rescind gives it on loopback.
func joinMemberlist(f *fixture.Fixture, addr string, seeds []string) error {
	bind, err := netip.ParseAddrPort(addr)
	if err != nil {
		return err
	}
	cfg := memberlist.DefaultLocalConfig()
	cfg.Name = addr
	cfg.BindAddr = bind.Addr().String()
	cfg.BindPort = int(bind.Port())
	cfg.SecretKey = make([]byte, 32)
	cfg.GossipInterval = 200 * time.Millisecond
	cfg.EnableCompression = false
	cfg.LogOutput = io.Discard

	list, err := memberlist.Create(cfg)
	if err != nil {
		return err
	}
	f.DeferErr(list.Shutdown)
	for range 10 { // The seed may time out while all others join.
		if _, err = list.Join(seeds); err == nil {
			break
		}
	}
	return err
}
