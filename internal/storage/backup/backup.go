// Package backup defines the format of a file that holds all revocations of a cluster.
//
// A file holds what a node keeps of each revocation, a keyed digest and two times, and neither an identifier nor the
// cluster's secret. It is encrypted and authenticated, so reading or creating one needs a key of the cluster. A file
// that was truncated, reordered, mixed with another file or changed does not open. A file holds no node identity. A
// restore merges its records, so it works at any node of the cluster, any number of times.
//
// Its form is
//
//	magic 8 | version 1 | key check 16 | name of the file 16 | frames
//
// Version 1 is a member's backup. Version 2 is a follower's, and differs only in its key and
// cipher: anyone with the follower key can read or make one. Versions 3 and 4 are 1 and 2 with
// legacy records (see package recordfmt). A file of release 0.1 has version 1 and that
// release's key check. The form of a frame is
// length 4 | ciphertext, whose plaintext is
//
//	name of the file 16 | number of the frame, from 0 8 | kind 1 | content
//
// The content is records of 32 bytes, or in the last frame their number and the
// time of the backup, 8 bytes each. Numbers are big-endian.
//
// The name of the file is the time at which its list was created (see recordfmt.Creation), and 8 random bytes. Up to
// release 0.13, all 16 bytes are random.
package backup

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Errors that callers can tell apart with errors.Is.
var (
	// ErrFormat means that the file is not a backup, or has an unknown version.
	ErrFormat = errors.New("this is not a backup that this version can read")

	// ErrVersion is the ErrFormat of a backup whose version this release does not know.
	ErrVersion = fmt.Errorf("%w: a later release wrote it, so restore it with that release", ErrFormat)

	// ErrOtherCluster means that the file was made under another cluster name or key, so its digests match nothing
	// here.
	ErrOtherCluster = errors.New("the backup belongs to another cluster name or cluster key")

	// A Sealer returns ErrRetired if the file opens with a retired key, which others may have.
	ErrRetired = errors.New("the backup was made with a retired cluster key; if you trust its source, restore it with " +
		"--allow-retired-key")

	// ErrTruncated means that the file lacks its last frame.
	ErrTruncated = errors.New("the backup is cut off")

	// ErrForged: it is not what was written.
	ErrForged = errors.New("the backup is damaged or forged, or was made with a later cluster key")
)

// Sealer encrypts and authenticates.
type Sealer interface {
	Seal(plain []byte) []byte
	Open(sealed []byte) ([]byte, error)
}

const (
	magic      = "rescind\n"
	nameSize   = 16
	headerSize = len(magic) + 1 + 16 + nameSize
	frameHead  = nameSize + 8 + 1

	memberVersion   = 1
	followerVersion = 2

	kindRecords = 1
	kindEnd     = 2

	// FrameRecords is how many records a frame holds at most.
	FrameRecords = 8192

	maxFrame = frameHead + FrameRecords*recordfmt.Size + 1024 // and the encryption's overhead
)

// Writer writes a backup.
type Writer struct {
	w      io.Writer
	sealer Sealer
	name   [nameSize]byte
	frames uint64
	count  uint64
	legacy bool // the version allows legacy records

	hasCreation bool // the list has a creation record
}

// NewWriter writes the header of a backup that only nodes with the same key check can restore.
func NewWriter(w io.Writer, sealer Sealer, o Options) (*Writer, error) {
	return newWriter(w, memberVersion, sealer, o)
}

func newWriter(w io.Writer, version byte, sealer Sealer, o Options) (*Writer, error) {
	b := &Writer{w: w, sealer: sealer, legacy: o.Legacy, hasCreation: o.Created != 0}
	if o.Legacy {
		version += legacyStep
	}
	binary.BigEndian.PutUint64(b.name[:], uint64(o.Created))
	rand.Read(b.name[8:]) // never fails
	head := append([]byte(magic), version)
	head = append(append(head, o.KeyCheck[:]...), b.name[:]...)
	if _, err := w.Write(head); err != nil {
		return nil, fmt.Errorf("write the backup: %w", err)
	}
	return b, nil
}

// Set is a list of records that can be read in parts, such as a *filter.Set.
type Set interface {
	Scan(from rescind.Digest, limit int) (records []rescind.Record, next rescind.Digest, done bool)
	LegacyUntil() rescind.Millis
}

// WriteSet writes all records of set, and then ends the file with the date at. The result does not count the list's
// creation record.
func (b *Writer) WriteSet(ctx context.Context, set Set, at rescind.Millis) (records int, err error) {
	for cursor, done := (rescind.Digest{}), false; !done; {
		if err := context.Cause(ctx); err != nil {
			return 0, fmt.Errorf("write the backup: %w", err)
		}
		var part []rescind.Record
		part, cursor, done = set.Scan(cursor, FrameRecords)
		if err := b.checkLegacy(set); err != nil {
			return 0, err
		}
		for frame := range slices.Chunk(part, FrameRecords) { // Scan exceeds the limit where digests share a half
			if err := b.Add(frame); err != nil {
				return 0, err
			}
		}
	}
	count, err := b.End(at)
	if b.hasCreation {
		count--
	}
	return int(count), err
}

// Add writes records, at most FrameRecords.
func (b *Writer) Add(records []rescind.Record) error {
	content := make([]byte, 0, len(records)*recordfmt.Size)
	for _, r := range records {
		content = r.Append(content)
	}
	b.count += uint64(len(records))
	return b.frame(kindRecords, content)
}

// End writes the last frame, without which a file is not a valid backup.
func (b *Writer) End(at rescind.Millis) (records uint64, err error) {
	content := binary.BigEndian.AppendUint64(nil, b.count)
	return b.count, b.frame(kindEnd, binary.BigEndian.AppendUint64(content, uint64(at)))
}

func (b *Writer) frame(kind byte, content []byte) error {
	plain := append(make([]byte, 0, frameHead+len(content)), b.name[:]...)
	plain = append(binary.BigEndian.AppendUint64(plain, b.frames), kind)
	b.frames++
	sealed := b.sealer.Seal(append(plain, content...))
	frame := append(binary.BigEndian.AppendUint32(nil, uint32(len(sealed))), sealed...)
	if _, err := b.w.Write(frame); err != nil {
		return fmt.Errorf("write the backup: %w", err)
	}
	return nil
}

// KeyChecks identify a cluster's digest key, and the one that release 0.1 derived.
type KeyChecks struct{ Current, Legacy [16]byte }

// Read hands the records of a backup to take, a frame at a time and each only after it has proved authentic. It returns
// when the backup was made and how many records it holds. After an error, the records passed to take are authentic but
// incomplete.
func Read(r io.Reader, sealer Sealer, checks KeyChecks, take func([]rescind.Record) error) (
	at rescind.Millis, records uint64, err error,
) {
	in := bufio.NewReaderSize(r, 64<<10)
	head, err := peekHeader(in)
	if err != nil {
		return 0, 0, err
	}
	_, _ = in.Discard(headerSize) // These bytes are buffered.
	switch [16]byte(head[len(magic)+1:]) {
	case checks.Current:
	case checks.Legacy:
		take = converting(take)
	default:
		return 0, 0, ErrOtherCluster
	}
	name := head[headerSize-nameSize:]
	for number := uint64(0); ; number++ {
		kind, content, err := readFrame(in, sealer, name, number)
		if err != nil {
			return 0, records, err
		}
		if kind == kindEnd {
			if len(content) != 16 || binary.BigEndian.Uint64(content) != records {
				return 0, records, ErrForged
			}
			if _, err := in.ReadByte(); err != io.EOF {
				return 0, records, ErrForged // something behind its end
			}
			return rescind.Millis(binary.BigEndian.Uint64(content[8:])), records, nil
		}
		batch, err := recordsOf(content)
		if err != nil {
			return 0, records, err
		}
		if err := take(batch); err != nil {
			return 0, records, err
		}
		records += uint64(len(batch))
	}
}

func readFrame(in io.Reader, sealer Sealer, name []byte, number uint64) (kind byte, content []byte, err error) {
	var length [4]byte
	if _, err := io.ReadFull(in, length[:]); err != nil {
		return 0, nil, cut(err)
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > maxFrame {
		return 0, nil, ErrForged
	}
	sealed := make([]byte, n)
	if _, err := io.ReadFull(in, sealed); err != nil {
		return 0, nil, cut(err)
	}
	plain, err := sealer.Open(sealed)
	if errors.Is(err, ErrRetired) {
		return 0, nil, err
	}
	if err != nil || len(plain) < frameHead || !bytes.Equal(plain[:nameSize], name) ||
		binary.BigEndian.Uint64(plain[nameSize:]) != number {
		return 0, nil, ErrForged
	}
	kind, content = plain[frameHead-1], plain[frameHead:]
	if kind != kindRecords && kind != kindEnd {
		return 0, nil, ErrFormat
	}
	return kind, content, nil
}

func recordsOf(content []byte) ([]rescind.Record, error) {
	if len(content)%recordfmt.Size != 0 {
		return nil, ErrForged
	}
	records, err := recordfmt.DecodeAll(content)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrForged, err)
	}
	return records, nil
}

// cut distinguishes a truncated file from a reader that fails.
func cut(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrTruncated
	}
	return fmt.Errorf("read the backup: %w", err)
}
