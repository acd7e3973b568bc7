// Package issuing implements package issuer, which documents the behaviour.
//
// The code cannot live in package issuer, because the deprecated token.Issuer needs it too, and package issuer imports
// package token. For the same reason this package cannot import token. It shares its errors with token through package
// problem, and gets the verifier of its own tokens as a [Verifier].
package issuing
