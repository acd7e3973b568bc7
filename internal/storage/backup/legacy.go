package backup

import (
	"errors"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// legacyStep is added to the version of a file that may hold legacy records (see package recordfmt),
// so that a release which would restore them without effect refuses the file.
const legacyStep = 2

// errLegacyArrived ends a backup whose header was written before the set got legacy records.
var errLegacyArrived = errors.New("write the backup: records of release 0.1 arrived meanwhile; back up again")

// Options describes a backup that is about to be written.
type Options struct {
	KeyCheck [16]byte       // of the cluster's digest key
	Created  rescind.Millis // from the list's creation record; 0 if it has none
	Legacy   bool           // the set holds legacy records
}

// checkLegacy returns an error if set has received legacy records that the file's version does not allow.
func (b *Writer) checkLegacy(set Set) error {
	if !b.legacy && set.LegacyUntil() != 0 {
		return errLegacyArrived
	}
	return nil
}

// converting wraps take so that it first converts the records of release 0.1 to legacy records.
func converting(take func([]rescind.Record) error) func([]rescind.Record) error {
	return func(records []rescind.Record) error {
		recordfmt.AllToLegacy(records)
		return take(records)
	}
}
