package diskstore

import (
	"bytes"
	"io"

	"github.com/cockroachdb/pebble/v2"
)

// joins is the merge operator that makes Pebble combine the values of a key instead of keeping the last one. So two
// commits of the same digest may run concurrently: a read reflects both, in whichever order they finish. The operator's
// name is stored on disk and must never change.
var joins = &pebble.Merger{Name: "rescind.join", Merge: newJoin}

// join is the maximum of the values of one key, field by field.
type join struct {
	// field is the width in bytes of each field that is compared. Numbers are big-endian and non-negative, so byte order
	// equals numeric order.
	field uint8
	size  uint8    // the number of bytes of value that are in use
	value [16]byte // not a slice: a join is allocated for every record that is read
}

func newJoin(key, value []byte) (pebble.ValueMerger, error) {
	j := &join{field: 8}
	j.size = uint8(copy(j.value[:], value))
	switch {
	case len(key) > 0 && key[0] == prefixRecord && len(value) == 16: // the two timestamps merge separately
	case len(key) > 0 && key[0] == prefixWatermark && len(value) == 16: // compare the epoch, then the sequence
		j.field = 16
	case len(key) > 0 && key[0] == prefixOwn && len(value) == 8:
	default:
		return nil, damaged("key %x with a value of %d bytes", key, len(value))
	}
	return j, nil
}

func (j *join) merge(value []byte) error {
	if len(value) != int(j.size) {
		return damaged("values of %d and %d bytes under one key", j.size, len(value))
	}
	for i := uint8(0); i < j.size; i += j.field {
		if v := value[i : i+j.field]; bytes.Compare(v, j.value[i:i+j.field]) > 0 {
			copy(j.value[i:], v)
		}
	}
	return nil
}

func (j *join) MergeNewer(value []byte) error { return j.merge(value) }
func (j *join) MergeOlder(value []byte) error { return j.merge(value) }

func (j *join) Finish(bool) ([]byte, io.Closer, error) { return j.value[:j.size], nil, nil }
