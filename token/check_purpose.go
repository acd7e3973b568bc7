package token

import (
	"slices"
	"time"
)

// purpose says why a token is verified. The table rulesFor says what each purpose accepts.
type purpose uint8

const (
	forRequest    purpose = iota // A request wants access.
	forRefresh                   // A client wants new tokens.
	forRotation                  // Guard.Rotate is about to retire the token, and itself detects a second use.
	forStream                    // A GET that has passed its check is still running.
	forOtherToken                // A request carries this token as a second one, and must fail if it is revoked.
	forOneTimeUse                // Consume is about to use the token, and does its own revocation check.
	forTrial                     // Package sessions tests its settings with a token that no client receives.
	forInspection                // The token is described or explained, and grants nothing.
	forLogout                    // The token authorizes a revocation.
	forStatusOnly                // A logout asks whether a status list has already ended the token.
)

// rules says what a purpose accepts. Every purpose accepts access tokens, unless needsRefreshable is set.
type rules struct {
	needsRefreshable bool     // Only a token that the application may refresh passes.
	otherTypes       []string // These types pass beside access tokens.
	addsWindow       bool     // A token expires at the end of its issuer's RefreshWindow.
	allowsLongLived  bool     // A token may exceed this node's maximum lifetime, if a revocation can outlast it.
	allowsRetired    bool     // A token passes although a rotation has retired it.
	ignoresAudience  bool
	ignoresBinding   bool

	// ignoresList skips the revocation list. It also lets a token pass that lacks the claims which logouts need.
	ignoresList       bool
	ignoresStatusList bool
}

var rulesFor = [...]rules{
	forRequest:  {},
	forRefresh:  {needsRefreshable: true, addsWindow: true},
	forRotation: {needsRefreshable: true, addsWindow: true, allowsRetired: true},
	forStream:   {allowsRetired: true},

	// These rules are lenient, so that every token that some route could accept reaches the revocation check.
	forOtherToken: {
		otherTypes: []string{TypeRefresh, TypeOneTime}, addsWindow: true, ignoresAudience: true, ignoresBinding: true,
	},

	forOneTimeUse: {otherTypes: []string{TypeOneTime}, ignoresList: true},
	forTrial:      {otherTypes: []string{typeIncomplete}, ignoresList: true, ignoresStatusList: true},
	forInspection: {ignoresBinding: true, ignoresList: true, ignoresStatusList: true},
	forLogout:     {allowsLongLived: true, ignoresBinding: true, ignoresList: true, ignoresStatusList: true},
	forStatusOnly: {otherTypes: []string{TypeRefresh}, allowsLongLived: true, ignoresBinding: true, ignoresList: true},
}

func (p purpose) rules() *rules { return &rulesFor[p] }

// bindingCheck says who checks that a bound token comes from its holder.
type bindingCheck uint8

const (
	bindingUnchecked bindingCheck = iota // Nobody does, so a bound token is refused.
	bindingNext                          // The caller runs checkHolder next.
	bindingElsewhere                     // Another service does, or the application's own parser.
)

// checkTerms holds the options that a route chooses. A Verified keeps them, so that a stream can repeat the same check.
type checkTerms struct {
	maxStaleness time.Duration // 0 means that only the node's policy applies.
	acceptStale  bool
	purpose      purpose
	binding      bindingCheck
}

// verifyOptions describes one verification. The zero value is that of Verify. The steps of a check take a pointer to
// spare the copy, and must not change the options.
type verifyOptions struct {
	checkTerms

	// relaxed is what the caller allows beyond the rules of its purpose.
	relaxed Inspection

	forRoute bool // The route may still refuse the token, and Observe learns whether it does.
}

// acceptsOtherType reports whether tokens of a type other than access tokens pass.
func (opts *verifyOptions) acceptsOtherType(typ string) bool {
	return slices.Contains(opts.purpose.rules().otherTypes, typ) || slices.Contains(opts.relaxed.Types, typ)
}
