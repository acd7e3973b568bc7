package sessions

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"rescind"
	"rescind/internal/storage/sessionstore"
)

// burstWindow is how long the requests of one page may take to arrive. When its access token expires, a page sends many
// refreshes, and they overtake each other. If each of them rotated, the slowest would look like a thief's.
const burstWindow = 10 * time.Second

// burstGap is how closely two refreshes must follow each other to count as one burst across the end of a window.
const burstGap = 500 * time.Millisecond

// The salt of a rotation is random bytes, followed by the fields of type rotation. All of it goes into the next token,
// so a release that does not know these fields derives the same token. MySQL's column holds 32 bytes.
const (
	randomSaltBytes = 16
	stampBytes      = 8 // The stamp is the time, and overtakenBit.
	tagBytes        = 4
	datedSaltBytes  = randomSaltBytes + stampBytes + 2*tagBytes

	overtakenBit = 1 << 63
)

// rotation describes a row's latest rotation. It is the zero value if the salt has only random bytes, as after a login.
type rotation struct {
	at rescind.Millis

	// replaced identifies the token that the rotation has replaced, and retired the token before that one.
	replaced, retired tag

	// hasOvertaken reports that requests with the retired token may still be on their way. That happens after a lost
	// answer: the page's next burst begins with retries, and their successor is already old enough to rotate.
	hasOvertaken bool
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
	stamp := uint64(rescind.MillisOf(time.Now()))
	if interruptsBurst(row) {
		stamp |= overtakenBit
	}

	replaced := presented.tag()
	return slices.Concat(randomSalt(), binary.BigEndian.AppendUint64(nil, stamp), replaced[:], last.replaced[:])
}

// interruptsBurst reports whether a rotation now may fall into a burst that began with retries. A refresh after the
// last rotation's window was certainly a retry. One just before the window's end may have been a retry too.
func interruptsBurst(row sessionstore.Row) bool {
	wasRetriedLate := row.RefreshedAt >= rotationOf(row).at.Add(burstWindow)
	return (wasRetriedLate && isInBurst(row.RefreshedAt)) || time.Since(row.RefreshedAt.Time()) < burstGap
}

func rotationOf(row sessionstore.Row) rotation {
	if len(row.Salt) != datedSaltBytes {
		return rotation{}
	}
	fields := bytes.NewBuffer(row.Salt[randomSaltBytes:])
	stamp := binary.BigEndian.Uint64(fields.Next(stampBytes))
	return rotation{
		at:           rescind.Millis(stamp &^ overtakenBit),
		replaced:     tag(fields.Next(tagBytes)),
		retired:      tag(fields.Next(tagBytes)),
		hasOvertaken: stamp&overtakenBit != 0,
	}
}

// hasRetired reports whether t is the token that this rotation has made too old to refresh.
func (r rotation) hasRetired(t refreshToken) bool { return r.retired != tag{} && r.retired == t.tag() }

// hasJustOvertaken reports whether t is too old only because its own burst has rotated the row.
func (r rotation) hasJustOvertaken(t refreshToken) bool {
	return r.hasOvertaken && isInBurst(r.at) && r.hasRetired(t)
}

// isInBurst reports whether a burst that was running at the given time may still be running. That time may be a little
// ahead, because it comes from another replica's clock.
func isInBurst(at rescind.Millis) bool {
	age := time.Since(at.Time())
	return -2*rescind.MaxClockSkew <= age && age < burstWindow
}
