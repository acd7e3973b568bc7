// Package followers is bench followers: how soon nodes that follow know what is revoked,
// and how soon a new one is ready, beside the same bytes over bare TCP.
package followers

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"rescind/bench/internal/report"
	"rescind/bench/internal/stats"
)

// settings of one run.
type settings struct {
	followers int // that are told of each revocation
	rate      int // revocations a second
	duration  time.Duration
	records   int // that a new follower is sent
	rounds    int
}

// Run measures the feed of one parent. Everything runs in one process, without a network
// or a disk, so the figures are processor time.
func Run(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("followers", flag.ContinueOnError)
	var s settings
	fs.IntVar(&s.followers, "followers", 100, "nodes that follow one parent")
	fs.IntVar(&s.rate, "rate", 200, "revocations a second at the parent")
	fs.DurationVar(&s.duration, "duration", 4*time.Second, "how long each round is")
	fs.IntVar(&s.records, "records", 1_000_000, "live revocations that a new follower is sent")
	fs.IntVar(&s.rounds, "rounds", 5, "rounds; the tables show medians")
	quick := fs.Bool("quick", false, "fewer of all, three short rounds")
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if *quick {
		s = settings{followers: 50, rate: 200, duration: time.Second, records: 200_000, rounds: 3}
	}
	if s.followers < 1 || s.rate < 1 || s.duration <= 0 || s.records < 1 || s.rounds < 1 {
		return errors.New("use at least 1 follower, revocation, record and round, and a duration")
	}
	var m measured
	for range s.rounds { // in turn, so that a noisy moment hits both
		if err := m.round(ctx, s); err != nil {
			return err
		}
	}
	m.enter(r)
	if m.lost > 0 {
		return fmt.Errorf("%d revocations did not reach a follower", m.lost)
	}
	return nil
}

// measured has a value for each round: milliseconds from a revocation to the last follower,
// and from the start of a follower until it is ready.
type measured struct {
	p50, p99, join          []float64
	bareP50, bareP99, bytes []float64 // the same bytes over bare TCP
	lost                    int
}

func (m *measured) round(ctx context.Context, s settings) error {
	parent, err := newParent(s.records)
	if err != nil {
		return err
	}
	defer parent.close()
	join, err := parent.join(ctx)
	if err != nil {
		return err
	}
	bytes, err := bareTransfer(s.records)
	if err != nil {
		return err
	}
	m.join, m.bytes = append(m.join, stats.Millis(join)), append(m.bytes, stats.Millis(bytes))
	ours, err := parent.spread(ctx, s)
	if err != nil {
		return err
	}
	bare, err := bareSpread(ctx, s)
	if err != nil {
		return err
	}
	m.p50, m.p99 = append(m.p50, ours.at(0.5)), append(m.p99, ours.at(0.99))
	m.bareP50, m.bareP99 = append(m.bareP50, bare.at(0.5)), append(m.bareP99, bare.at(0.99))
	m.lost += ours.lost
	return nil
}

func (m *measured) rows() []row {
	return []row{
		{"spread.p50", "a revocation is known to the last follower, p50", m.p50, m.bareP50},
		{"spread.p99", "the same, p99", m.p99, m.bareP99},
		{"join", "a new follower is ready", m.join, m.bytes},
	}
}

// row is a figure beside that of bare TCP, in milliseconds.
type row struct {
	key, name  string
	ours, bare []float64
}

func (r row) ratio() float64 { return stats.Median(stats.Ratios(r.ours, r.bare)) }

func (m *measured) enter(r *report.Result) {
	table := report.Table{Columns: []string{"", "ms", "bare TCP, ms", "ratio"}}
	bars := report.Bars{Title: "Beside the same bytes over bare TCP", Value: report.Axis{Label: "Time", Unit: "ms", Log: true}}
	for _, row := range m.rows() {
		bars.Bars = append(bars.Bars, barOf(row.name, row.ours, true), barOf(row.name+": bare TCP", row.bare, false))
		r.Set("followers."+row.key+"_ms", stats.Median(row.ours))
		r.Set("followers."+row.key+".ratio.tcp", row.ratio())
		table.Row(row.name, stats.Median(row.ours), stats.Median(row.bare), row.ratio())
	}
	r.Set("followers.lost", float64(m.lost))
	r.HighlightZero(m.lost, "revocations that did not reach a follower")
	r.Heading("Followers of one parent")
	r.Bars(bars)
	r.Table(table)
}

func barOf(name string, rounds []float64, ours bool) report.Bar {
	low, high := stats.Quartiles(rounds)
	return report.Bar{Name: name, Value: stats.Median(rounds), Low: low, High: high, Ours: ours}
}
