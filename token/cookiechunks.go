package token

// This file recognises stale chunks. A server that replaces a long token with a shorter one often leaves the last
// cookies of the long token in the browser.

import (
	"slices"
	"strings"

	"rescind/internal/base/userfile"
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

// isComplete reports whether the last part of raw has the length that the header calls for.
func isComplete(raw string) bool {
	const mostParts, longestHeader = 5, 2048 // Anybody can make a node parse that header once for each chunk.
	parts := strings.SplitN(raw, ".", mostParts+1)
	if len(parts[0]) > longestHeader {
		return false
	}
	decoded, _ := strict.DecodeSegment(parts[0])
	field := func(name string) string { return strings.Trim(string(strict.FindClaim(decoded, name)), `"`) }
	switch len(parts) {
	case 3:
		return userfile.IsWholeEnd(field("alg"), parts[2])
	case mostParts:
		return userfile.IsWholeEnd(field("enc"), parts[mostParts-1])
	}
	return false
}
