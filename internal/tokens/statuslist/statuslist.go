// Package statuslist is the data structure of a Token Status List: the statuses
// of many tokens, of 1, 2, 4 or 8 bits each, packed from the least significant
// bit, compressed and written as text (draft-ietf-oauth-status-list-20 section 4).
//
// [Parse] handles untrusted input. The caller limits the size of a list, and nothing is
// unpacked beyond that. Parse accepts only one encoding of the text, and no trailing
// data. Package token handles fetching and signatures.
//
// A list of 2^20 tokens of 1 bit occupies 128 KiB; reading a status is an access
// to one byte.
package statuslist

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Status is the status of a token. The values without a constant here are application-specific (0x03, 0x0C to 0x0F)
// or reserved (section 7).
type Status uint8

// The registered statuses.
const (
	Valid     Status = 0x00
	Invalid   Status = 0x01 // permanently revoked
	Suspended Status = 0x02 // temporarily invalid
)

// List is a list of statuses. It may be read by several goroutines at once, but
// not while it is being changed.
type List struct {
	bits   int    // of one status: 1, 2, 4 or 8
	packed []byte // of 8/bits statuses each, the first in the lowest bits
}

var errBits = errors.New("statuslist: a status must have 1, 2, 4 or 8 bits")

// New returns a list of at least n statuses of the given number of bits, all
// Valid: n is rounded up to whole bytes.
func New(bits, n int) (*List, error) {
	if !validBits(bits) {
		return nil, errBits
	}
	if n < 0 {
		return nil, fmt.Errorf("statuslist: %d statuses", n)
	}
	perByte := 8 / bits
	return &List{bits: bits, packed: make([]byte, (n+perByte-1)/perByte)}, nil
}

func validBits(n int) bool { return n == 1 || n == 2 || n == 4 || n == 8 }

// Bits returns how many bits a status has.
func (l *List) Bits() int { return l.bits }

// Len returns how many statuses there are.
func (l *List) Len() int { return len(l.packed) * 8 / l.bits }

// Size returns how many bytes the list occupies.
func (l *List) Size() int { return len(l.packed) }

// Get returns the status at index i, or false if i is beyond the end of the list.
func (l *List) Get(i uint64) (Status, bool) {
	perByte := uint64(8 / l.bits)
	if i/perByte >= uint64(len(l.packed)) {
		return 0, false
	}
	shift := i % perByte * uint64(l.bits)
	return Status(l.packed[i/perByte] >> shift & l.mask()), true
}

// Set changes the status at index i, from 0 to Len()-1. It panics if i or s is
// out of range.
func (l *List) Set(i int, s Status) {
	if s > Status(l.mask()) {
		panic(fmt.Sprintf("statuslist: status %d does not fit into %d bits", s, l.bits))
	}
	perByte := 8 / l.bits
	shift := i % perByte * l.bits
	l.packed[i/perByte] = l.packed[i/perByte]&^(l.mask()<<shift) | byte(s)<<shift
}

func (l *List) mask() byte { return byte(1<<l.bits - 1) }

// Encode returns the value of the lst member: the list in base64url, after ZLIB compression (RFC 1950) at the
// highest level.
func (l *List) Encode() string {
	var b bytes.Buffer
	w, err := zlib.NewWriterLevel(&b, zlib.BestCompression)
	if err == nil {
		_, err = w.Write(l.packed)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		panic(err) // The level is valid, and writing to a buffer cannot fail.
	}
	return base64.RawURLEncoding.EncodeToString(b.Bytes())
}

// Parse returns these errors. Test for them with errors.Is.
var (
	ErrMalformed = errors.New("statuslist: malformed")
	ErrTooLarge  = errors.New("statuslist: larger than allowed")
)

var strictBase64 = base64.RawURLEncoding.Strict()

// Parse decodes a list from the values of its bits and lst members. The error matches ErrMalformed, or ErrTooLarge
// if the list exceeds maxBytes. Parse stops decompressing at that limit.
func Parse(bits int, lst string, maxBytes int) (*List, error) {
	if !validBits(bits) {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, errBits)
	}
	if strings.ContainsAny(lst, "\r\n") { // The decoder would skip line breaks.
		return nil, fmt.Errorf("%w: lst is not base64url", ErrMalformed)
	}
	compressed, err := strictBase64.DecodeString(lst)
	if err != nil {
		return nil, fmt.Errorf("%w: lst is not base64url", ErrMalformed)
	}
	packed, err := inflate(compressed, maxBytes)
	if err != nil {
		return nil, err
	}
	return &List{bits: bits, packed: packed}, nil
}

// inflate unpacks at most maxBytes.
func inflate(compressed []byte, maxBytes int) ([]byte, error) {
	in := bytes.NewReader(compressed)
	z, err := zlib.NewReader(in)
	if err != nil {
		return nil, fmt.Errorf("%w: lst is not compressed by ZLIB: %w", ErrMalformed, err)
	}
	packed, err := io.ReadAll(io.LimitReader(z, int64(maxBytes)+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: unpacking lst: %w", ErrMalformed, err)
	case len(packed) > maxBytes:
		return nil, fmt.Errorf("%w: the limit is %d bytes", ErrTooLarge, maxBytes)
	case in.Len() > 0: // a bytes.Reader is read no further than needed
		return nil, fmt.Errorf("%w: there is data after the list", ErrMalformed)
	}
	return packed, nil
}
