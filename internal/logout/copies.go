package logout

// A request may be stored under several issuer names, because a program without a name files under the default name and
// under the application's. This file has the only rule that finds the copies of an earlier suspension.

import (
	"encoding/json"
	"slices"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// copiesEndWithin is how far apart the ends of two copies can lie. Release 0.11 dates each copy by itself, within one
// call of a guard.
const copiesEndWithin = DefaultAckTimeout

// FileUnder makes the service carry t out under further issuer names, which its verifier need not know. Those records
// are stored first, so the confirmation of t covers them. Without this call, an administrator's request gets its
// names from NamesOf.
func (t *Target) FileUnder(names issuernames.Names) { t.names = &names }

// FileByToken is FileUnder for an administrator's revocation of a token. That token chooses the application.
func (s *Service) FileByToken(what *Target, t *token.Verified) {
	if s.verifier == nil || s.verifier.Recorded().Readers == nil || what.Issuer != recordfmt.GuardIssuer {
		return
	}

	var iss string
	_ = json.Unmarshal(t.Claim("iss"), &iss) // A claim that is missing or is no string gives "".
	const isVouched = false
	readers, err := s.verifier.Recorded().Readers(iss, isVouched)

	var names issuernames.Names
	if err != nil {
		names.Doubts = []string{"The token may still pass, because " + err.Error() + "."}
	}
	for _, reader := range readers {
		if reader.Issuer != what.Issuer {
			names.AlsoUnder = append(names.AlsoUnder, reader.Issuer)
		}
	}
	what.FileUnder(names)
}

// NamesOf returns the other names that matter to an administrator's request about issuer. It may read the database.
func (s *Service) NamesOf(issuer string) issuernames.Names {
	if s.verifier == nil {
		return issuernames.Names{}
	}
	recorded := s.verifier.Recorded()
	if recorded.NamesOf == nil {
		return issuernames.Names{}
	}
	return recorded.NamesOf(s.ownName(issuer))
}

// ownName replaces an alias by the name of its issuer.
func (s *Service) ownName(issuer string) string {
	if s.Names == nil {
		return issuer
	}
	return s.Names(rescind.Key{Issuer: issuer})[0].Issuer
}

// needsNames reports whether a target must wait for NamesOf before it is stored. Others do not, so a database that
// does not answer cannot delay their effect.
func (s *Service) needsNames(what Target, from Sender) bool {
	switch {
	case what.names != nil:
		return false
	case what.Action != Revoke && !s.endOf(recordfmt.GuardIssuer, what.ID).IsZero(): // That suspension may be a copy.
		return true
	}
	return from.Protocol == Administrator && s.ownName(what.Issuer) == recordfmt.GuardIssuer
}

// endOf returns when the suspension of a user under issuer ends, or the zero time if there is none.
func (s *Service) endOf(issuer, user string) time.Time {
	if end, isSuspended := s.Node.SuspendedUntil(issuer, user); isSuspended {
		return end
	}
	return time.Time{}
}

// outlasts reports whether a is more than copiesEndWithin after b.
func outlasts(a, b time.Time) bool { return a.After(b.Add(copiesEndWithin)) }

// copiedKeys returns the keys besides what.Key under which the target is stored.
func (s *Service) copiedKeys(what Target) (keys []rescind.Key) {
	if what.names == nil {
		return nil
	}

	issuers := slices.Clone(what.names.AlsoUnder)
	for _, issuer := range what.names.LiftUnder {
		if what.Action == Reinstate && !s.endOf(issuer, what.ID).IsZero() {
			issuers = append(issuers, issuer)
		}
	}
	for _, neighbour := range what.names.Neighbours {
		if what.Action != Revoke && neighbour.MayHoldCopy && s.holdsCopy(neighbour.Name, what.Key) {
			issuers = append(issuers, neighbour.Name)
		}
	}

	slices.Sort(issuers)
	for _, issuer := range slices.Compact(issuers) {
		key := what.Key
		key.Issuer = issuer
		if key.Scope == rescind.ScopeIss && key.ID != "" { // In this scope, the ID repeats the issuer's name.
			key.ID = issuer
		}
		keys = append(keys, key)
	}
	return keys
}

// holdsCopy reports whether a user's suspension under issuer is a copy of one under the user's own issuer, or under an
// alias of that issuer. Copies end together, because one call has stored them.
func (s *Service) holdsCopy(issuer string, user rescind.Key) bool {
	end := s.endOf(issuer, user.ID)
	endsWithIt := func(own rescind.Key) bool {
		ownEnd := s.endOf(own.Issuer, own.ID)
		return own.Issuer != issuer && !outlasts(end, ownEnd) && !outlasts(ownEnd, end)
	}
	return !end.IsZero() && slices.ContainsFunc(append(s.otherSuspensions(user), user), endsWithIt)
}
