package sharedlog

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
)

// A stream that holds legacy records (see package recordfmt) has format 2, and any other has format 1.
// The messages of release 0.1 stay as they are: takeLegacy converts their records.
//
// Earlier releases read no format number. Release 0.1 refuses format 2 because of the key
// check. The second release refuses a stream with two subjects and prints them, so format 2 has an
// extra, unused subject whose name states the reason.
const (
	formatName    = "rescind-format" // in the stream's metadata; absent in format 1
	legacyFormat  = "2"
	legacySubject = "-has-format-2.upgrade-this-node"
)

// checkFormat returns the subjects of c except the extra subject of format 2, or an error if c has an
// unknown format or belongs to another cluster.
func (l *Log) checkFormat(c jetstream.StreamConfig) (subjects []string, err error) {
	format := c.Metadata[formatName]
	switch {
	case format != "" && format != legacyFormat:
		return nil, fmt.Errorf("%w: it has format %.20q, and this release reads 1 and 2", durable.ErrFormat, format)
	case c.Metadata[keyCheckName] != hex.EncodeToString(l.cfg.KeyCheck[:]) && !l.ofFirstRelease(c):
		return nil, durable.ErrOtherCluster
	}
	for _, subject := range c.Subjects {
		if !strings.HasSuffix(subject, legacySubject) {
			subjects = append(subjects, subject)
		}
	}
	return subjects, nil
}

// ofFirstRelease reports whether c has the key check of release 0.1.
func (l *Log) ofFirstRelease(c jetstream.StreamConfig) bool {
	check := l.cfg.LegacyKeyCheck
	return check != [16]byte{} && c.Metadata[keyCheckName] == hex.EncodeToString(check[:])
}

// takeLegacy converts the records of e in place if release 0.1 wrote e, and notes their expiry.
func (l *Log) takeLegacy(e entry) {
	if e.number == 0 {
		recordfmt.AllToLegacy(e.records)
	}
	l.noteLegacy(e.records)
}

// noteLegacy raises the latest known expiry of legacy records, and reports whether records has any.
func (l *Log) noteLegacy(records []rescind.Record) bool {
	until := int64(recordfmt.LegacyUntil(records))
	for known := l.legacyUntil.Load(); known < until && !l.legacyUntil.CompareAndSwap(known, until); {
		known = l.legacyUntil.Load()
	}
	return until != 0
}

// admitLegacy raises the stream's format before parts are written, if they have legacy records.
func (l *Log) admitLegacy(ctx context.Context, s *stream, parts []part, allowed func() error) error {
	found := false
	for _, p := range parts {
		found = l.noteLegacy(p.records) || found
	}
	if !found {
		return nil
	}
	return l.persuade(ctx, allowed, func(ctx context.Context) error { return l.setFormat(ctx, s, true) })
}

// adjustFormat gives the stream, whose configuration is c, the format that its records need at now.
// It also repairs the format if another node lowered it just when this one wrote legacy records.
func (l *Log) adjustFormat(ctx context.Context, s *stream, c jetstream.StreamConfig, now rescind.Millis) error {
	until := rescind.Millis(l.legacyUntil.Load())
	needed := until != 0 && !recordfmt.LegacyOver(until, now)
	if needed == (c.Metadata[formatName] == legacyFormat) {
		return nil
	}
	return l.setFormat(ctx, s, needed)
}

// setFormat sets format 2 or 1, and the current key check, in one update.
func (l *Log) setFormat(ctx context.Context, s *stream, withLegacy bool) error {
	err := l.reconfigure(ctx, s, func(c *jetstream.StreamConfig) (changed bool) {
		if withLegacy == (c.Metadata[formatName] == legacyFormat) {
			return false
		}
		c.Subjects, c.Metadata = []string{s.prefix + ">"}, maps.Clone(c.Metadata)
		c.Metadata[keyCheckName] = hex.EncodeToString(l.cfg.KeyCheck[:])
		delete(c.Metadata, formatName)
		if withLegacy {
			c.Subjects = append(c.Subjects, strings.TrimSuffix(s.prefix, ".")+legacySubject)
			c.Metadata[formatName] = legacyFormat
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("change the format of the stream %s for records of release 0.1: %w", l.cfg.Stream, err)
	}
	return nil
}
