// Package check measures what it costs to check a token, beside the alternatives.
//
//   - [RunCheck] times look-ups in the revocation set, and measures its heap.
//   - [RunVerify] times token verification beside golang-jwt.
//   - [ActiveCurve] times the check of a known token, by the number of active tokens.
package check
