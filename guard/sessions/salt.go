package sessions

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"rescind"
	"rescind/internal/sessionstore"
)

// burstWindow is how long the requests of one page may take to arrive. When its access token expires, a page sends many
// refreshes, and they overtake each other. If each of them rotated, the slowest would look like a thief's.
const burstWindow = 10 * time.Second

// The salt of a rotation is random bytes, followed by the fields of type rotation. All of it goes into the next token,
// so a release that does not know these fields derives the same token. MySQL's column holds 32 bytes.
const (
	randomSaltBytes = 16
	timeBytes       = 8
	tagBytes        = 4
	datedSaltBytes  = randomSaltBytes + timeBytes + 2*tagBytes
)

// rotation describes a row's latest rotation. It is the zero value if the salt has only random bytes, as after a login.
type rotation struct {
	at rescind.Millis

	// replaced identifies the token that the rotation has replaced.
	replaced tag

	// overtaken identifies the token before that one, if requests with it may still be on their way. That happens after
	// a lost answer: the page's next burst begins with retries, and their successor is already old enough to rotate.
	overtaken tag
}

// tag recognises a refresh token. It is too short to authenticate one.
type tag [tagBytes]byte

func (t refreshToken) tag() tag {
	sum := sha256.Sum256(t.hash())
	return tag(sum[:])
}

// randomSalt returns the salt of a login.
func randomSalt() []byte {
	salt := make([]byte, randomSaltBytes)
	rand.Read(salt)
	return salt
}

// nextSalt returns the salt with which presented, the newest token of row, is rotated now.
func nextSalt(row sessionstore.Row, presented refreshToken) []byte {
	last := rotationOf(row)
	next := rotation{at: rescind.MillisOf(time.Now()), replaced: presented.tag()}

	wasRetriedLate := row.RefreshedAt >= last.at.Add(burstWindow)
	if wasRetriedLate && isInBurst(row.RefreshedAt) {
		next.overtaken = last.replaced
	}

	at := binary.BigEndian.AppendUint64(nil, uint64(next.at))
	return slices.Concat(randomSalt(), at, next.replaced[:], next.overtaken[:])
}

func rotationOf(row sessionstore.Row) rotation {
	if len(row.Salt) != datedSaltBytes {
		return rotation{}
	}
	fields := bytes.NewBuffer(row.Salt[randomSaltBytes:])
	return rotation{
		at:        rescind.Millis(binary.BigEndian.Uint64(fields.Next(timeBytes))),
		replaced:  tag(fields.Next(tagBytes)),
		overtaken: tag(fields.Next(tagBytes)),
	}
}

// hasJustOvertaken reports whether t is out of date only because its own burst has rotated the row.
func (r rotation) hasJustOvertaken(t refreshToken) bool {
	return isInBurst(r.at) && r.overtaken != tag{} && r.overtaken == t.tag()
}

// isInBurst reports whether a burst that was running at the given time may still be running. That time may be a little
// ahead, because it comes from another replica's clock.
func isInBurst(at rescind.Millis) bool {
	age := time.Since(at.Time())
	return -2*rescind.MaxClockSkew <= age && age < burstWindow
}
