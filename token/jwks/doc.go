// Package jwks loads the keys that verify signatures. It reads JWK Sets (RFC 7517) from bytes or from a URL, and
// rejects every key that is weak, malformed, private or meant for another purpose. It supports the algorithms of
// RFC 7518 and RFC 8037, and checks that each key suits its algorithm.
//
// An application does not call this package. It sets JWKSURL, JWKSFile or JWKS in a [rescind/token.TrustedIssuer], and
// the verifier loads the keys.
//
// A [Set] and a [Key] are immutable and may be used by any number of goroutines.
package jwks
