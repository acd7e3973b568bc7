package follow

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/recordfmt"
)

// These are the limits on the contents of one frame.
const (
	MaxFrame   = 4 << 20 // bytes
	maxRecords = 1 << 16
	maxHeld    = 4096
	maxText    = 1024
	maxNames   = 4096
	maxPath    = 8 // the maximum number of relays between a follower and a member
	maxSpan    = 100 * 365 * 24 * time.Hour
)

// ErrMalformed means that a frame is not in the form that Append writes.
var ErrMalformed = errors.New("malformed frame")

// kinds holds a constructor for each type of frame, indexed by the frame's kind byte.
var kinds = [...]func() Frame{
	1: func() Frame { return new(Hello) }, 2: func() Frame { return new(Welcome) }, 3: func() Frame { return new(Busy) },
	4: func() Frame { return new(Records) }, 5: func() Frame { return new(Mark) },
	6: func() Frame { return new(Probe) }, 7: func() Frame { return new(Echo) },
	8: func() Frame { return new(Write) }, 9: func() Frame { return new(Use) }, 10: func() Frame { return new(Receipt) },
	11: func() Frame { return new(Bye) }, 12: func() Frame { return new(Report) },
	13: func() Frame { return new(Compare) }, 14: func() Frame { return new(Sums) },
	15: func() Frame { return new(Shard) }, 16: func() Frame { return new(Cluster) },
	17: func() Frame { return new(Inquiry) }, 18: func() Frame { return new(Offer) },
	19: func() Frame { return new(LegacyKey) }, 20: func() Frame { return new(Outdated) },
}

func (*Hello) kind() byte   { return 1 }
func (*Welcome) kind() byte { return 2 }
func (*Busy) kind() byte    { return 3 }
func (*Records) kind() byte { return 4 }
func (*Mark) kind() byte    { return 5 }
func (*Probe) kind() byte   { return 6 }
func (*Echo) kind() byte    { return 7 }
func (*Write) kind() byte   { return 8 }
func (*Use) kind() byte     { return 9 }
func (*Receipt) kind() byte { return 10 }
func (*Bye) kind() byte     { return 11 }
func (*Report) kind() byte  { return 12 }
func (*Compare) kind() byte { return 13 }
func (*Sums) kind() byte    { return 14 }
func (*Shard) kind() byte   { return 15 }
func (*Cluster) kind() byte { return 16 }
func (*Inquiry) kind() byte { return 17 }
func (*Offer) kind() byte   { return 18 }

// Append appends the binary form of f to b: its kind and its fields, numbers as
// unsigned varints and digests and records in their fixed big-endian forms.
func Append(b []byte, f Frame) []byte {
	c := &coder{b: append(b, f.kind()), writes: true}
	f.code(c)
	return c.b
}

// Decode parses one frame. It rejects any input that Append would not have written. The result shares no memory
// with b.
func Decode(b []byte) (Frame, error) {
	if len(b) == 0 || int(b[0]) >= len(kinds) || kinds[b[0]] == nil {
		return nil, fmt.Errorf("%w: unknown kind", ErrMalformed)
	}
	f := kinds[b[0]]()
	c := &coder{b: b[1:]}
	f.code(c)
	if c.failed || len(c.b) != 0 {
		return nil, ErrMalformed
	}
	return f, nil
}

func (f *Hello) code(c *coder) {
	c.number(&f.Newest)
	c.number(&f.Oldest)
	c.number(&f.Instance)
	c.text(&f.Name)
	c.held((*[]gossip.StreamProgress)(&f.Vector))
}

func (f *Welcome) code(c *coder) {
	c.number(&f.Version)
	c.text(&f.Name)
	c.flag(&f.Resumed)
	each(c, &f.Path, maxPath, 1, c.number)
}

func (f *Busy) code(c *coder) {
	c.span(&f.After)
	c.text(&f.Reason)
}

func (f *Records) code(c *coder) { each(c, &f.Records, maxRecords, recordfmt.Size, c.record) }

func (f *Mark) code(c *coder) {
	c.flag(&f.Loaded)
	c.flag(&f.Whole)
	c.held(&f.Held)
}

func (f *Probe) code(c *coder) {
	c.number(&f.N)
	c.number(&f.Followers)
}

func (f *Echo) code(c *coder) {
	c.number(&f.N)
	c.instant(&f.Clock)
	c.flag(&f.Known)
	c.span(&f.Bound)
	c.number(&f.Kind)
	c.instant(&f.Lapsing)
	each(c, &f.Path, maxPath, 1, c.number)
	each(c, &f.Members, maxNames, 1, c.text)
}

func (f *Write) code(c *coder) {
	c.number(&f.ID)
	c.record(&f.Record)
	c.flag(&f.Administrator)
	c.ack(&f.Ack)
	c.span(&f.Wait)
}

func (f *Use) code(c *coder) {
	c.number(&f.ID)
	each(c, &f.Digests, recordfmt.NumScopes, 16, c.digest)
	hasSession := f.Session.Digest != rescind.Digest{}
	if c.flag(&hasSession); hasSession {
		c.record(&f.Session)
	}
	c.instant(&f.IssuedAt)
	c.instant(&f.ExpiresAt)
	mode := uint64(f.Mode)
	c.number(&mode)
	f.Mode = rescind.Mode(mode)
	c.failed = c.failed || mode > 255
	c.span(&f.Wait)
}

func (f *Receipt) code(c *coder) {
	c.number(&f.ID)
	code := uint64(f.Code)
	c.number(&code)
	f.Code = Code(code)
	c.failed = c.failed || code > 255
	c.text(&f.Problem)
	c.digest(&f.Record.Digest)
	c.instant(&f.Record.IssuedBefore)
	c.instant(&f.Record.ExpiresAt)
	c.text(&f.Version)
	each(c, &f.Acknowledged, maxNames, 2, func(a *rescind.NodeAck) {
		c.text(&a.Node)
		c.span(&a.After)
	})
	each(c, &f.Missing, maxNames, 1, c.text)
	c.text(&f.Reason)
}

func (f *Bye) code(c *coder) { c.text(&f.Reason) }

func (f *Report) code(c *coder) {
	c.span(&f.Behind)
	c.text(&f.Oldest.Name)
	c.span(&f.Oldest.Behind)
}

func (f *Compare) code(c *coder) {
	c.instant((*rescind.Millis)(&f.From))
	each(c, &f.Resend, maxResend, 1, func(shard *uint64) {
		c.number(shard)
		c.failed = c.failed || *shard >= numShards
	})
}

func (f *Sums) code(c *coder) {
	for i := range f.Of {
		c.number(&f.Of[i])
	}
}

func (f *Shard) code(c *coder) { (*Records)(f).code(c) }

func (f *Cluster) code(c *coder) {
	c.text(&f.ID)
	c.flag(&f.Named)
	each(c, &f.Traits, maxTraits, 1, c.number)
	each(c, &f.Origins, maxHeld, 1, c.number)
	c.span(&f.MaxLifetime)
	c.number(&f.MaxRevocations)
	c.number(&f.Reachable)
	c.failed = c.failed || f.MaxLifetime > rescind.MaxLifetimeLimit || f.MaxRevocations > math.MaxInt64
}

func (f *Offer) code(c *coder) {
	c.text(&f.Name)
	c.flag(&f.Known)
	c.span(&f.Bound)
	c.flag(&f.Busy)
	f.Cluster.code(c)
}

// coder either appends fields to b or parses them from b, so that one method per frame defines both directions. After
// the first failure, reads yield zero values.
type coder struct {
	b      []byte
	writes bool
	failed bool
}

func (c *coder) take(n int) []byte {
	if c.failed || len(c.b) < n {
		c.failed, c.b = true, nil
		return nil
	}
	p := c.b[:n]
	c.b = c.b[n:]
	return p
}

// number codes an unsigned varint. It rejects encodings that are longer than needed, so that every frame has exactly
// one encoding.
func (c *coder) number(v *uint64) {
	if c.writes {
		c.b = binary.AppendUvarint(c.b, *v)
		return
	}
	read, n := binary.Uvarint(c.b)
	if c.failed || n <= 0 || n > 1 && c.b[n-1] == 0 {
		c.failed, c.b, *v = true, nil, 0
		return
	}
	*v, c.b = read, c.b[n:]
}

func (c *coder) flag(v *bool) {
	n := uint64(0)
	if *v {
		n = 1
	}
	c.number(&n)
	if !c.writes { // encoding must not assign: other goroutines may be reading the frame
		*v = n == 1
	}
	c.failed = c.failed || n > 1
}

// text codes a string, and truncates it to maxText bytes when encoding.
func (c *coder) text(v *string) {
	n := c.count(min(len(*v), maxText), maxText, 1)
	if c.writes {
		c.b = append(c.b, (*v)[:n]...)
		return
	}
	*v = string(c.take(n))
}

// span codes a duration in whole microseconds. It rounds up, so that a staleness bound is never understated.
func (c *coder) span(v *time.Duration) {
	n := uint64((min(max(*v, 0), maxSpan) + time.Microsecond - 1) / time.Microsecond)
	c.number(&n)
	c.failed = c.failed || n > uint64(maxSpan/time.Microsecond)
	if !c.writes && !c.failed {
		*v = time.Duration(n) * time.Microsecond
	}
}

func (c *coder) instant(v *rescind.Millis) {
	n := uint64(*v)
	c.number(&n)
	if !c.writes {
		*v = rescind.Millis(n)
	}
	c.failed = c.failed || *v < 0
}

func (c *coder) ack(v *rescind.Ack) {
	n := uint64(*v - rescind.AckAll) // AckAll is the smallest Ack, so n is not negative
	c.number(&n)
	if !c.writes {
		*v = rescind.Ack(min(n, 2*rescind.MaxAckNodes)) + rescind.AckAll
	}
	c.failed = c.failed || v.Validate() != nil
}

func (c *coder) digest(v *rescind.Digest) {
	if c.writes {
		c.b = v.Append(c.b)
	} else if p := c.take(16); p != nil {
		*v = recordfmt.DigestOf(p)
	}
}

func (c *coder) record(v *rescind.Record) {
	if c.writes {
		c.b = v.Append(c.b)
		return
	}
	if p := c.take(recordfmt.Size); p != nil {
		r, err := recordfmt.Decode(p)
		*v, c.failed = r, c.failed || err != nil
	}
}

func (c *coder) position(v *gossip.Position) {
	c.number(&v.Epoch)
	c.number(&v.Seq)
}

// held codes a version vector. Its origins must be in strictly ascending order.
func (c *coder) held(all *[]gossip.StreamProgress) {
	last := gossip.Origin(0)
	each(c, all, maxHeld, 6, func(h *gossip.StreamProgress) {
		c.number((*uint64)(&h.Origin))
		c.position(&h.At)
		c.flag(&h.Based)
		c.position(&h.Past)
		c.failed = c.failed || h.Origin <= last
		last = h.Origin
	})
}

// count codes the length of a list, which must not exceed limit. When decoding, the remaining input must also be long
// enough for that many elements of size bytes each.
func (c *coder) count(n, limit, size int) int {
	v := uint64(n)
	c.number(&v)
	if v > uint64(limit) || !c.writes && v > uint64(len(c.b)/size) {
		c.failed = true
		return 0
	}
	return int(v)
}

// each codes a list whose elements take at least size bytes.
func each[T any](c *coder, all *[]T, limit, size int, one func(*T)) {
	n := c.count(len(*all), limit, size)
	if !c.writes && n > 0 {
		*all = make([]T, n)
	}
	for i := range n {
		if one(&(*all)[i]); c.failed && !c.writes {
			return
		}
	}
}
