package propagation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime/debug"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/protocol/recordfmt"
)

// join measures how long a new follower takes to be ready, in turn with the same bytes over TCP.
func (r *followBench) join(name string, records int) followStep {
	return func(ctx context.Context, _ *fixture.Fixture, parent *helperClient) error {
		feed, err := callHelper[string](parent, "Listen", "feed")
		bare, failed := callHelper[string](parent, "Listen", "tcp")
		figure := "followers." + name
		for round := 0; round < r.rounds && err == nil && failed == nil; round++ {
			debug.FreeOSMemory() // a new process has to get its pages, too
			began, cpu := time.Now(), measure.CPUTime()
			err = joinOnce(ctx, feed, records)
			r.Sample(figure+"_ms", measure.Millis(time.Since(began)))
			r.Sample(figure+".cpu_ms", measure.Millis(measure.CPUTime()-cpu))
			began = time.Now()
			failed = download(bare, records)
			r.Sample(figure+".tcp_ms", measure.Millis(time.Since(began)))
		}
		r.Ratio(figure+".ratio.tcp", figure+"_ms", figure+".tcp_ms", report.Lower)
		return errors.Join(err, failed)
	}
}

// joinOnce starts a follower, and closes it once it is ready.
func joinOnce(ctx context.Context, parent string, records int) error {
	n, err := openFollower(ctx, parent, "")
	if err != nil {
		return err
	}
	if held := n.Status().Revocations[rescind.ScopeJTI]; held != records {
		err = fmt.Errorf("a follower is ready with %d of %d revocations", held, records)
	}
	return errors.Join(err, n.Close())
}

func download(addr string, records int) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, conn, int64(records)*recordfmt.Size)
	return errors.Join(err, conn.Close())
}

// joinAtOnce starts a herd of followers, as an autoscaler does.
func (r *followBench) joinAtOnce(ctx context.Context, _ *fixture.Fixture, parent *helperClient) error {
	feed, err := callHelper[string](parent, "Listen", "feed")
	if err != nil {
		return err
	}
	resident := func() int64 {
		u, _ := callHelper[Usage](parent, "Usage", true) // during reports a parent that is gone
		return int64(u.Resident)
	}
	var peak measure.Peak[int64]
	before, began := resident(), time.Now()
	defer measure.Every(50*time.Millisecond, func() { peak.Observe(resident() - before) })()
	used, err := parent.during(func() error {
		return measure.Parallel(ctx, r.herd, r.herd, func(int) error { return joinOnce(ctx, feed, r.records) })
	})
	record := r.List(fmt.Sprintf("%d followers start at once, and each ends when it is ready", r.herd),
		"followers.herd.")
	record("until all are ready, ms", "ready_ms", measure.Millis(time.Since(began)))
	record("processor time of the parent, ms", "cpu_ms", measure.Millis(used.CPU))
	record("growth of its resident memory, bytes", "bytes", float64(peak.Get()))
	return err
}
