// Package issuernames describes the other names that an issuer has, or had, on a shared list. A verifier, the logouts
// and the readers of rescind_settings exchange these values.
package issuernames

import "context"

// Names are the issuer names, besides its own, that matter to a request. The zero value means that there are none.
type Names struct {
	AlsoUnder []string // The request is stored under these names too.
	LiftUnder []string // A reinstatement also lifts a suspension under these names, if there is one.

	Neighbours []Neighbour

	Doubts []string // These warnings say why the request may miss the application.
}

// Neighbour is another issuer name, which may or may not stand for the same users.
type Neighbour struct {
	Name string

	// MayHoldCopy means that one call may have suspended a user under both names.
	MayHoldCopy bool

	// IsRival means that programs with this name have checked tokens, may have the same secret, and may miss a suspension
	// under the request's name.
	IsRival bool
}

// Rules make a verifier refuse the settings that would revive a stored revocation.
type Rules struct {
	// Recall returns what the application's database says about the verifier's only issuer. It may read that database.
	// It is nil except at a guard that owns a member.
	Recall func() Past

	// RowsIdentify means that the database relates the issuer's name to its secret, so the list need not.
	RowsIdentify bool

	// KeyName stands for the issuer's keys, if only the application has them.
	KeyName string

	// OnPass, unless nil, is called once when the issuers have passed, before the first token is accepted.
	OnPass func(context.Context)

	// OnlyReads keeps the comparison from storing anything.
	OnlyReads bool
}

// Past is what a guard knows of its issuer's earlier names.
type Past struct {
	Former []string // These names were the application's.
	Likely []string // These were too, unless the list has records under the present name.

	IsEstablished bool // The application has checked tokens under its present name.
	IsHelper      bool // The guard has no name, and assists an application that has one.
}
