package token

// This file recognises stale chunks. A server that replaces a long token with a shorter one often leaves the last
// cookies of the long token in the browser.

import (
	"encoding/base64"
	"slices"
	"strings"

	"rescind/token/internal/strict"
)

// dropStaleChunks removes the chunks that follow a complete token. A backend that appends them gets an invalid
// signature, so they can hide no revoked token. Repeated chunks stay, because they may belong to another token.
func (c *tokenCookie) dropStaleChunks() {
	if len(c.chunks) < 2 || slices.ContainsFunc(c.chunks, func(copies []string) bool { return len(copies) > 1 }) {
		return
	}
	text := func(chunks [][]string) string { return strings.Join(slices.Concat(chunks...), "") }
	if rest := text(c.chunks); len(c.chunks[0]) == 0 {
		if len(c.whole) > 0 && strings.Count(rest, ".") < 2 && !strings.ContainsAny(rest, `%\`) {
			c.chunks = nil // The token now fits into one cookie, and the rest cannot be a token.
		}
		return
	}
	for n := len(c.chunks); n > 0; n-- {
		if len(c.chunks[n-1]) > 0 && isComplete(text(c.chunks[:n])) {
			c.chunks = c.chunks[:n]
			return
		}
	}
}

// signatureSizes has the bytes of each algorithm's signature, except for RSA, where they depend on the key.
var signatureSizes = map[string]int{
	"HS256": 32, "HS384": 48, "HS512": 64, "ES256": 64, "ES384": 96, "ES512": 132, "EdDSA": 64, "Ed25519": 64,
}

// tagSizes has the bytes of the authentication tag of each content encryption algorithm.
var tagSizes = map[string]int{
	"A128GCM": 16, "A192GCM": 16, "A256GCM": 16, "A128CBC-HS256": 16, "A192CBC-HS384": 24, "A256CBC-HS512": 32,
}

// isComplete reports whether the last part of raw has the length that the header calls for.
func isComplete(raw string) bool {
	const mostParts, longestHeader = 5, 2048 // Anybody can make a node parse that header once for each chunk.
	parts := strings.SplitN(raw, ".", mostParts+1)
	if len(parts[0]) > longestHeader {
		return false
	}
	decoded, _ := strict.DecodeSegment(parts[0])
	field := func(name string) string { return strings.Trim(string(strict.FindClaim(decoded, name)), `"`) }
	endsWith := func(size int) bool {
		return size > 0 && len(parts[len(parts)-1]) == base64.RawURLEncoding.EncodedLen(size)
	}
	switch {
	case len(parts) != 3:
		return len(parts) == mostParts && endsWith(tagSizes[field("enc")])
	case strings.HasPrefix(field("alg"), "RS"), strings.HasPrefix(field("alg"), "PS"):
		return slices.ContainsFunc([]int{2048 / 8, 3072 / 8, 4096 / 8, 8192 / 8}, endsWith)
	}
	return endsWith(signatureSizes[field("alg")])
}
