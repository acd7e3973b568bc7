package compare

// This file counts what a fleet uses of the network, the database and the processors.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// countedWithin is how long PostgreSQL takes to count the statements of a connection that stays in use.
const countedWithin = 1500 * time.Millisecond

// fleetUsage is a reading of counters, or the difference between two readings.
type fleetUsage struct {
	seconds             float64
	datagrams, received float64 // These are the datagrams that were sent, and those of them that were read.
	bytes               float64 // This includes TCP, and all headers.
	statements, rows    float64

	replicaSeconds, benchSeconds float64 // These are CPU times.
}

// minus subtracts a multiple of other.
func (u fleetUsage) minus(other fleetUsage, times float64) fleetUsage {
	return fleetUsage{
		seconds:        u.seconds - times*other.seconds,
		datagrams:      u.datagrams - times*other.datagrams,
		received:       u.received - times*other.received,
		bytes:          u.bytes - times*other.bytes,
		statements:     u.statements - times*other.statements,
		rows:           u.rows - times*other.rows,
		replicaSeconds: u.replicaSeconds - times*other.replicaSeconds,
		benchSeconds:   u.benchSeconds - times*other.benchSeconds,
	}
}

// record records the fleet's usage, divided by divisor.
func (u fleetUsage) record(r *report.Result, prefix string, divisor float64) {
	for name, total := range map[string]float64{
		"datagrams":  u.datagrams,
		"kb":         u.bytes / 1000,
		"statements": u.statements,
		"rows":       u.rows,
		"cpu_ms":     u.replicaSeconds * 1000,
	} {
		r.Set(prefix+name, total/divisor)
	}
}

// usageDuring returns what was used during run, and for countedWithin afterwards. The network's counters cover the
// whole namespace.
func (d *deployment) usageDuring(ctx context.Context, run func() error) (fleetUsage, error) {
	before, err := d.readUsage(ctx)
	if err != nil {
		return fleetUsage{}, err
	}
	if err := run(); err != nil {
		return fleetUsage{}, err
	}
	measure.Sleep(ctx, countedWithin)
	after, err := d.readUsage(ctx)
	return after.minus(before, 1), err
}

func (d *deployment) readUsage(ctx context.Context) (u fleetUsage, _ error) {
	replicas, _ := d.cpu()
	u.replicaSeconds = replicas.Seconds()
	u.benchSeconds = measure.CPUTime().Seconds()
	u.seconds = float64(time.Now().UnixMicro()) / 1e6

	table, err := os.ReadFile("/proc/net/snmp")
	if err != nil {
		return u, fmt.Errorf("measuring traffic needs Linux: %w", err)
	}
	var errs [5]error
	u.datagrams, errs[0] = udpCounter(string(table), "OutDatagrams")
	u.received, errs[1] = udpCounter(string(table), "InDatagrams")
	u.bytes, errs[2] = loopbackBytes()
	u.statements, errs[3] = d.database.number(ctx, statementsRun)
	u.rows, errs[4] = d.database.number(ctx, rowsRead)
	return u, errors.Join(errs[:]...)
}

// udpCounter finds a counter in the text of /proc/net/snmp, where a line of names precedes each line of values.
func udpCounter(table, name string) (value float64, err error) {
	column := -1
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		switch {
		case !strings.HasPrefix(line, "Udp:"):
		case column < 0:
			column = slices.Index(fields, name)
		case column < len(fields):
			_, err = fmt.Sscan(fields[column], &value)
			return value, err
		}
	}
	return 0, fmt.Errorf("the kernel has no counter %s for UDP", name)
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
