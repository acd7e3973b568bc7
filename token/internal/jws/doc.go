// Package jws reads a signed token (RFC 7515 and 7519), and finds the key that has signed it.
//
// [Split], [ParseHeader] and [ReadClaims] turn untrusted text into values. They accept one spelling of each token, and
// their refusals quote no part of it. [Compact.Signer] checks the signature. [HeaderCache], [MACPool] and
// [SignatureCache] give the same results with less work.
//
// The package must never know a verifier, an issuer's settings, a clock or a revocation. So it does not decide whether
// a token is valid. Where that depends on a setting, it returns the refusal as a value, which the caller may discard.
package jws
