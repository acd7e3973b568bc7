// Package watch lets callers wait for revocations: for one that covers a token, and for
// all up to the version of a receipt. Members and followers share it.
package replica
