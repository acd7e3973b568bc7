package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

// growthBench is one run of bench growth.
type growthBench struct {
	*report.Result
	sizes, rates report.Numbers
	rounds       int
	duration     time.Duration // of each round
	entries      int           // the size of the set whose checks are timed
	program      string        // the path of the program rescind
}

// RunGrowth runs bench growth. The nodes are separate processes, because nodes in one process would share their
// wake-ups.
func RunGrowth(ctx context.Context, args []string, result *report.Result) error {
	fs := flag.NewFlagSet("growth", flag.ContinueOnError)
	r := &growthBench{Result: result, sizes: report.Numbers{3, 5, 10, 20, 40}, rates: report.Numbers{0, 200, 2000}}
	fs.Var(&r.sizes, "nodes", "`sizes` of cluster, separated by commas; empty: none")
	fs.Var(&r.rates, "rates", "`revocations` a second in all, separated by commas; 0 is at rest")
	transports := fs.String("carriers", "both,gossip,nats", "which transports to measure")
	fs.IntVar(&r.rounds, "rounds", 5, "rounds; the tables show the median of each figure")
	fs.DurationVar(&r.duration, "duration", 2*time.Second, "how long each round is")
	fs.IntVar(&r.entries, "entries", 1_000_000, "live revocations while checks are timed; 0 skips the checks")
	fs.StringVar(&r.program, "node-program", "", fixture.ProgramUsage)
	r.Quick(fs, "short rounds at full size, only with both transports together", func() {
		r.duration, *transports = time.Second, "both"
	})
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	sizesValid := r.sizes.Within(2, 64) && r.rates.Within(0, 20_000) && r.entries >= 0
	if !sizesValid || r.rounds < 1 || r.duration <= 0 {
		return errors.New("use 2 to 64 nodes, up to 20,000 revocations a second, at least 1 round and a duration")
	}
	for transport := range strings.SplitSeq(*transports, ",") {
		if transportPrefixes[transport] == "" {
			return fmt.Errorf("unknown transport %q; use gossip, nats or both", transport)
		}
	}
	r.Title = "Growth"
	var clusters, checks error
	if len(r.sizes) > 0 {
		clusters = fixture.With("", func(f *fixture.Fixture) error { return r.clusters(ctx, f, *transports) })
	}
	if r.entries > 0 && ctx.Err() == nil {
		checks = fixture.With("", func(f *fixture.Fixture) error { return r.checks(ctx, f) })
	}
	return errors.Join(clusters, checks)
}

// transportPrefixes has the prefix of each transport's figures.
var transportPrefixes = map[string]string{"both": "growth.", "gossip": "growth.gossip.", "nats": "growth.nats."}

// nodeCosts lists the resources that one node uses per second.
var nodeCosts = []report.Label{
	{"% of a core", "cpu"}, {"wake-ups", "wakeups"}, {"bytes sent", "sent_bytes"}, {"bytes received", "received_bytes"},
}

// rateLabel returns the label of a revocation rate.
func rateLabel(rate int) report.Label {
	if rate == 0 {
		return report.Label{"at rest", "rest"}
	}
	return report.Label{fmt.Sprint(rate, "/s"), fmt.Sprint("r", rate)}
}

func figurePrefix(transport string, nodes, rate int) string {
	return fmt.Sprintf("%sn%d.%s.", transportPrefixes[transport], nodes, rateLabel(rate)[1])
}

func (r *growthBench) clusters(ctx context.Context, f *fixture.Fixture, transports string) (err error) {
	var steps report.Steps
	for _, n := range r.sizes { // by size, so that one which is too much for the machine comes last
		for transport := range strings.SplitSeq(transports, ",") {
			steps.Add(fmt.Sprintf("%d nodes, %s", n, transport), func() error {
				return fixture.With("", func(f *fixture.Fixture) error {
					return r.measureCluster(ctx, f, transport, n)
				})
			})
		}
	}
	if r.program, err = proc.NodeProgram(ctx, r.program, f.Dir); err != nil {
		return err
	}
	r.Note("Each node is rescind serve in a process of its own, and takes its turn at accepting revocations by HTTP. " +
		"Bytes are those of the transports, without the headers of IP, and the NATS server's work is not included. " +
		"Where the nodes saturate the machine, they share its cores and work in larger batches, so the linear fits " +
		"leave that point out.")
	err = steps.Run(ctx)
	for transport := range strings.SplitSeq(transports, ",") {
		r.show(transport)
	}
	return err
}

// A point is used for a fit only if minAckedShare of its rate was acknowledged and the nodes used at most
// maxCPUShare of the machine. The callers and the NATS server need some of it, too.
const minAckedShare, maxCPUShare = 0.9, 0.75

// saturated reports whether a point shows the limit of the machine instead of the cost of a node.
func (r *growthBench) saturated(transport string, nodes, rate int) bool {
	name := figurePrefix(transport, nodes, rate)
	cores := r.Figures[name+"cpu"] / 100 * float64(nodes)
	return r.Figures[name+"per_second"] < minAckedShare*float64(rate) || cores > maxCPUShare*float64(runtime.NumCPU())
}

// show lists the costs of one transport, and fits a line to each.
func (r *growthBench) show(transport string) {
	r.Heading("Transports: " + transport)
	g := report.Grid{Title: "What a node takes each second", Prefix: "*"}
	g.Columns = append(nodeCosts, report.Label{"acknowledged in all", "per_second"})
	for _, rate := range r.rates {
		for _, n := range r.sizes {
			label := fmt.Sprintf("%d nodes, %s", n, rateLabel(rate)[0])
			if r.saturated(transport, n, rate) {
				label += ", saturated"
			}
			g.Row(label, figurePrefix(transport, n, rate))
		}
	}
	r.Grid(g)
	laws := report.Table{Title: "Linear fits: a + b × nodes", Columns: []string{"", "a", "b", "R²", "points"}}
	for _, cost := range nodeCosts {
		for _, rate := range r.rates {
			var x, y []float64
			for _, n := range r.sizes {
				name := figurePrefix(transport, n, rate)
				if _, measured := r.Figures[name+"cpu"]; measured && !r.saturated(transport, n, rate) {
					x = append(x, float64(n))
					y = append(y, r.Figures[name+cost[1]])
				}
			}
			if len(x) > 2 { // any two points lie on a line
				a, b, r2 := fitLine(x, y)
				name := transportPrefixes[transport] + "law." + rateLabel(rate)[1] + "." + cost[1]
				laws.Row(cost[0]+", "+rateLabel(rate)[0], r.Set(name+".base", a), r.Set(name+".per_node", b),
					r.Set(name+".r2", r2), len(x))
			}
		}
	}
	r.Table(laws)
}

// fitLine returns the least-squares line y = a + bx through points of at least two x, and the share of the variance of
// y that it explains.
func fitLine(x, y []float64) (a, b, r2 float64) {
	var meanX, meanY, xx, xy, yy float64
	for i := range x {
		meanX += x[i] / float64(len(x))
		meanY += y[i] / float64(len(x))
	}
	for i := range x {
		dx, dy := x[i]-meanX, y[i]-meanY
		xx += dx * dx
		xy += dx * dy
		yy += dy * dy
	}
	if yy == 0 {
		return meanY, 0, 1
	}
	return meanY - xy/xx*meanX, xy / xx, xy * xy / (xx * yy)
}
