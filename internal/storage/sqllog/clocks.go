package sqllog

import (
	"log/slog"
	"strconv"
	"strings"
	"time"
)

// A replica whose clock is ahead dates its tokens in the future, and a logout of their user elsewhere must reach that
// far. Replicas without gossip cannot compare their clocks directly. So each compares its clock with the database's,
// and states the difference in its registration.

const (
	// leadPrecision is the smallest difference between clocks that counts. Smaller ones are mostly network delay.
	leadPrecision = 50 * time.Millisecond

	// warnOfLead is the difference from the database's clock that the log reports.
	warnOfLead = 2 * time.Second
)

// ClocksAhead returns how far the fastest clock of the other registered replicas is ahead of this replica's, or 0.
func (l *Log) ClocksAhead() time.Duration { return l.registry.latest.Load().ahead }

// clockLead is how far this replica's clock is ahead of the database's. A lead is negative if the clock is behind.
type clockLead struct {
	measured   time.Duration
	registered time.Duration
	hasWarned  bool
}

// measure takes a reading of the database's clock that was made between two readings of this replica's. It moves the
// estimate only as far as those prove it wrong, so a slow query or a freeze changes nothing.
func (c *clockLead) measure(before, database, after time.Time) {
	c.measured = max(c.measured, before.Sub(database))
	c.measured = min(c.measured, after.Sub(database))
}

func (c *clockLead) hasMoved() bool { return (c.measured - c.registered).Abs() >= leadPrecision }

// behind returns how far this replica's clock is behind the fastest of those with the given leads, or 0.
func (c *clockLead) behind(leads []time.Duration) (most time.Duration) {
	for _, lead := range leads {
		if difference := lead - c.measured; difference >= leadPrecision {
			most = max(most, difference)
		}
	}
	return most
}

func (c *clockLead) warnIfFar(log *slog.Logger) {
	isFar := c.measured.Abs() >= warnOfLead
	if isFar && !c.hasWarned {
		log.Warn("this replica's clock differs from the database's; synchronise the clocks, because a logout of a user "+
			"makes up for at most 30 s between replicas", "ahead_by", c.measured.Round(time.Millisecond))
	}
	c.hasWarned = isFar
}

// registration is the content of a row of rescind_peers. Before it is encrypted, its layout is
//
//	address [ "\x00" | lead in milliseconds, as decimal text ]
//
// Release 3b45b4b3 reads the lead as a part of the address, and cannot dial it. The newer replica then dials instead.
type registration struct {
	address string
	lead    time.Duration
}

func (r registration) encode() []byte {
	if r.lead.Abs() < leadPrecision {
		return []byte(r.address)
	}
	return strconv.AppendInt([]byte(r.address+"\x00"), r.lead.Milliseconds(), 10)
}

func decodeRegistration(plain []byte) registration {
	address, lead, _ := strings.Cut(string(plain), "\x00")
	millis, _ := strconv.ParseInt(lead, 10, 64) // The result is 0 if there is no lead.
	return registration{address: address, lead: time.Duration(millis) * time.Millisecond}
}
