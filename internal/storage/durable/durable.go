// Package durable defines what a node writes to its store and reads back, whichever store that is. The package has no
// storage engine, so a program built with the tag rescind_nodisk can use these types without linking one.
package durable

import "errors"

// Errors that callers can tell apart with errors.Is.
var (
	// ErrOtherCluster means that the data was stored under another cluster name or key. Digests depend on both, so the
	// stored records would never match a token.
	ErrOtherCluster = errors.New("the stored revocations belong to another cluster name or cluster key; " +
		"start the node with the name and the key that they were stored under")

	// ErrFormat means that the data was written in a format that this release cannot read.
	ErrFormat = errors.New("the data was written by another version of the software; keep it, and run that version")

	// ErrFailed means that a write has failed. The store refuses all further writes until a restart.
	ErrFailed = errors.New("the store has failed")

	// ErrClosed means that the store was used after Close.
	ErrClosed = errors.New("the store is closed")

	// ErrNoDisk means that the program was built without the storage engine of data directories.
	ErrNoDisk = errors.New("this program was built with the tag rescind_nodisk and cannot use a data directory; " +
		"build it without the tag")
)

// Sealer encrypts and authenticates stored records. It must be able to decrypt records from earlier process runs, so
// its key must not rotate with the transport keys.
type Sealer interface {
	Seal(plain []byte) []byte
	Open(sealed []byte) ([]byte, error)
}
