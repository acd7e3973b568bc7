package backup

import (
	"bufio"
	"bytes"
	"encoding/binary"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// List identifies the list that a backup holds. Values can be compared with ==.
type List struct {
	keyCheck [16]byte
	created  rescind.Millis
}

// PeekList returns the list of the backup with which in begins. It consumes nothing, and needs no key, so the result is
// not authenticated.
func PeekList(in *bufio.Reader) (List, error) {
	head, err := peekHeader(in)
	if err != nil {
		return List{}, err
	}

	created := rescind.Millis(binary.BigEndian.Uint64(head[headerSize-nameSize:]))
	if !recordfmt.IsCreationTime(created) { // The list had no creation record, and gets this time with its upgrade.
		created = recordfmt.Always
	}
	return List{keyCheck: [16]byte(head[len(magic)+1:]), created: created}, nil
}

// peekHeader returns a copy of the header with which in begins, if this release can read such a file.
func peekHeader(in *bufio.Reader) ([]byte, error) {
	head, err := in.Peek(headerSize)
	hasMagic := len(head) > 0 && bytes.HasPrefix([]byte(magic), head[:min(len(head), len(magic))])
	switch {
	case !hasMagic:
		return nil, ErrFormat
	case err != nil:
		return nil, cut(err)
	case head[len(magic)] < memberVersion || head[len(magic)] > followerVersion+legacyStep:
		return nil, ErrVersion
	}
	return bytes.Clone(head), nil
}
