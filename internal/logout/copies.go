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

// FileUnder makes the service carry req out under further issuer names, which its verifier need not know. Those records
// are stored first, so the confirmation of req covers them. Without this call, an administrator's request gets its
// names from NamesOf.
func FileUnder(req *Request, names issuernames.Names) { req.names = &names }

// FileByToken is FileUnder for an administrator's revocation of a token. That token chooses the application.
func FileByToken(s *Service, req *Request, t *token.Verified) {
	if s.verifier == nil || s.verifier.Recorded().Readers == nil || req.Issuer != recordfmt.GuardIssuer {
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
		if reader.Issuer != req.Issuer {
			names.AlsoUnder = append(names.AlsoUnder, reader.Issuer)
		}
	}
	FileUnder(req, names)
}

// NamesOf returns the other names that matter to an administrator's request about issuer. It may read the database.
func NamesOf(s *Service, issuer string) issuernames.Names {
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

// needsNames reports whether req must wait for NamesOf before it is stored. Other requests do not, so a database that
// does not answer cannot delay their effect.
func (s *Service) needsNames(req Request) bool {
	switch {
	case req.names != nil:
		return false
	case req.Action != Revoke && !s.endOf(recordfmt.GuardIssuer, req.ID).IsZero(): // That suspension may be a copy.
		return true
	}
	return req.Protocol == Administrator && s.ownName(req.Issuer) == recordfmt.GuardIssuer
}

// endOf returns when the suspension of a user under issuer ends, or the zero time if there is none.
func (s *Service) endOf(issuer, user string) time.Time {
	if end, isSuspended := s.Abilities.SuspendedUntil(issuer, user); isSuspended {
		return end
	}
	return time.Time{}
}

// outlasts reports whether a is more than copiesEndWithin after b.
func outlasts(a, b time.Time) bool { return a.After(b.Add(copiesEndWithin)) }

// copiedKeys returns the keys besides req.Key under which req is stored.
func (s *Service) copiedKeys(req Request) (keys []rescind.Key) {
	if req.names == nil {
		return nil
	}

	issuers := slices.Clone(req.names.AlsoUnder)
	for _, issuer := range req.names.LiftUnder {
		if req.Action == Reinstate && !s.endOf(issuer, req.ID).IsZero() {
			issuers = append(issuers, issuer)
		}
	}
	for _, neighbour := range req.names.Neighbours {
		if req.Action != Revoke && neighbour.MayHoldCopy && s.holdsCopy(neighbour.Name, req.Key) {
			issuers = append(issuers, neighbour.Name)
		}
	}

	slices.Sort(issuers)
	for _, issuer := range slices.Compact(issuers) {
		key := req.Key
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
