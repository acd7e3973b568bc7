package names

import (
	"crypto/sha256"
	"slices"
	"strconv"

	"rescind"
)

// halvings is the number of records that end all sessions of a subject except one, of which only the sid is known. A
// record that says "not revoked" cannot do that: a node that received it late would accept a token that it had refused.
// Instead, each of the first halvings bits of the hash of the sid splits the subject's sessions in two, and for each
// bit the half without the surviving session is revoked. Any other session is in a revoked half, except with a
// probability of 2^-halvings. This is the subset cover of broadcast encryption (Fiat and Naor, 1993). All of these
// records are compared with auth_time.
const halvings = 32

// ExceptID names the record that marks a subject as having revoked halves. It refuses no token by itself, and spares
// all other subjects the lookups of the halves.
func ExceptID(subject string) string { return Derived("except\x00" + subject) }

// Halves returns the lookups for the halves that contain session or, if others is set, for those that do not. Each is a
// copy of except, the lookup of ExceptID, with a suffix on its ID.
func Halves(except rescind.Token, session string, others bool) []rescind.Token {
	sum := sha256.Sum256([]byte(session))
	halves := slices.Repeat([]rescind.Token{except}, halvings)
	for i := range halves {
		bit := int(sum[i/8] >> (i % 8) & 1)
		if others {
			bit ^= 1
		}
		halves[i].ID += "." + strconv.Itoa(2*i+bit)
	}
	return halves
}
