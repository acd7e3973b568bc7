package replica

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/progress"
)

// maxVersions bounds the versions in one call of WaitFor.
const maxVersions = nodeapi.MaxVersions

// Version is a revocation's place in its origin's stream.
type Version struct {
	Origin progress.Origin
	At     progress.Position
}

func (v Version) String() string {
	b := hex.AppendEncode(make([]byte, 0, 64), binary.BigEndian.AppendUint64(make([]byte, 0, 8), uint64(v.Origin)))
	b = strconv.AppendUint(append(b, '.'), v.At.Epoch, 10)
	return string(strconv.AppendUint(append(b, '.'), v.At.Seq, 10))
}

// parseVersion reads what String writes, in that one form only.
func parseVersion(s string) (v Version, ok bool) {
	origin, rest, _ := strings.Cut(s, ".")
	epoch, seq, _ := strings.Cut(rest, ".")
	o, err1 := strconv.ParseUint(origin, 16, 64)
	e, err2 := strconv.ParseUint(epoch, 10, 64)
	q, err3 := strconv.ParseUint(seq, 10, 64)
	v = Version{progress.Origin(o), progress.Position{Epoch: e, Seq: q}}
	return v, errors.Join(err1, err2, err3) == nil && v.String() == s
}

// parseVersions reads a list. The error repeats nothing of it.
func parseVersions(list string) ([]Version, error) {
	var versions []Version
	for s := range strings.SplitSeq(list, ",") {
		v, ok := parseVersion(strings.Trim(s, " \t"))
		if !ok || len(versions) == maxVersions {
			return nil, &rescind.InvalidError{
				Field:   "version",
				Problem: fmt.Sprintf("must be the version of a receipt, or up to %d separated by commas", maxVersions),
			}
		}
		versions = append(versions, v)
	}
	return versions, nil
}
