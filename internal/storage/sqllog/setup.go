package sqllog

import (
	"context"

	"rescind/internal/base/secret"
)

// Setup is what a replica knows about its list besides the name and the key. The zero value suits a replica whose
// operator has given both.
type Setup struct {
	secret.Redacted[*Setup]

	// Opening is the context with which the application has opened the replica, or nil. All statements get its values.
	Opening context.Context

	// IsUnnamed says that the operator has set no name. Such a replica creates no list beside another one.
	IsUnnamed bool

	// StoredKey is the cluster key if it comes from FetchKey. The replica writes it back if the database loses it.
	StoredKey []byte

	// IsFounder says that FetchKey has just drawn the key, and so has already waited for running replicas.
	IsFounder bool

	// IsVisitor marks a command that joins an existing list for a moment; see Inspect. A visitor only reads the log and
	// appends to it. It creates no table and maintains none, and its Load does not wait out an outage. It does not
	// register, because it answers no checks. CurrentPeers is therefore never complete, and a logout waits for FreshFor.
	IsVisitor bool

	// OnlyReads marks a visitor that will commit nothing. Its Load appends no hello, and so needs only the right to read.
	OnlyReads bool

	// EndsAllTokens marks a visitor that will end all tokens and call CloseGap. Only such a visitor loads an emptied log.
	EndsAllTokens bool
}
