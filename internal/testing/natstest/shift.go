package natstest

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/highwayhash"
)

// ShiftStore moves the timestamps of all messages in a stopped server's store forward. A server has no clock that a
// test could set, and without this it would expire the messages of a recorded store as soon as it starts. Subjects,
// headers and payloads stay as they are.
func ShiftStore(t testing.TB, storeDir string, by time.Duration) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(storeDir, "jetstream", "*", "streams", "*", "msgs", "*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s holds no stream (%v)", storeDir, err)
	}
	for _, path := range files {
		if filepath.Ext(path) == ".blk" {
			err = shiftBlock(path, by)
		} else {
			err = os.Remove(path) // an index, which the server rebuilds from the blocks
		}
		if err != nil {
			t.Fatalf("shift %s: %v", path, err)
		}
	}
}

// shiftBlock rewrites a file of messages. Each has this form, in little-endian order:
//
//	length 4 | sequence 8 | timestamp 8 | subject length 2 | subject | [header length 4 | header] | payload | hash 8
//
// The highest bit of the length is set if there is a header.
func shiftBlock(path string, by time.Duration) error {
	const hasHeader, subjectAt, hashSize = 1 << 31, 22, 8
	block, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	stream := filepath.Base(filepath.Dir(filepath.Dir(path)))
	key := sha256.Sum256(fmt.Appendf(nil, "%s-%s", stream, strings.TrimSuffix(filepath.Base(path), ".blk")))
	le := binary.LittleEndian
	for rest := block; len(rest) > 0; {
		length := le.Uint32(rest)
		message := rest[:length&^hasHeader]
		rest = rest[len(message):]
		subjectEnd := subjectAt + int(le.Uint16(message[20:]))
		contentAt, hashAt := subjectEnd, len(message)-hashSize
		if length&hasHeader != 0 {
			contentAt += 4
		}
		hash := func() uint64 {
			hashed := append([]byte(nil), message[4:20]...)
			hashed = append(hashed, message[subjectAt:subjectEnd]...)
			return highwayhash.Sum64(append(hashed, message[contentAt:hashAt]...), key[:])
		}
		if hash() != le.Uint64(message[hashAt:]) {
			return errors.New("a message has another form than expected")
		}
		le.PutUint64(message[12:], le.Uint64(message[12:])+uint64(by)) // #nosec G115 -- wraps as the signed sum does
		le.PutUint64(message[hashAt:], hash())
	}
	return os.WriteFile(path, block, 0o600) // #nosec G703 -- the test names the directory
}
