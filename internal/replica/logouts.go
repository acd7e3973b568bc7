package replica

import (
	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// ErrLogoutsOnly refuses a follower's write for which IsLogout is false. The text "(follow.writes)" is part of the
// protocol: it keeps followers from sending the write again.
var ErrLogoutsOnly error = logoutsOnlyError{}

// logoutsOnlyError matches rescind.ErrUnavailable, but lacks its text, because no store has failed.
type logoutsOnlyError struct{}

func (logoutsOnlyError) Error() string {
	return "followers may only log out a token, a session or a user (follow.writes); suspend and reinstate users, and " +
		"revoke clients, keys and issuers, at a member, or set that setting to allow at each parent"
}

func (logoutsOnlyError) Unwrap() error { return rescind.ErrUnavailable }

// IsLogout reports whether record ends no more than a token, a session, or the tokens that a user has at the time now.
func (r *Replica) IsLogout(record rescind.Record, now rescind.Millis) bool {
	switch record.Digest.Scope() {
	case rescind.ScopeJTI:
		return r.namesToken(record.Digest)
	case rescind.ScopeSID:
		return true
	case rescind.ScopeSub:
		// A later cutoff would refuse the user's next logins. Suspensions and reinstatements have such a cutoff too. The
		// margin allows for the clocks of the issuer and of the follower.
		return record.IssuedBefore <= now.Add(2*rescind.MaxClockSkew)
	}
	return false
}

// IsPlainUse reports whether the use of a one-time token can end no more than that token and its session. The
// parameters are the fields of follow.Use.
func (r *Replica) IsPlainUse(digests []rescind.Digest, session rescind.Record) bool {
	endsOnlyASession := session == (rescind.Record{}) || session.Digest.Scope() == rescind.ScopeSID
	return endsOnlyASession && len(digests) > 0 && r.namesToken(digests[0])
}

// namesToken reports whether d is the digest of a jti. It leaves out Rescind's own records of that scope, which retire
// a signing key, or end all tokens from before the list's start time.
func (r *Replica) namesToken(d rescind.Digest) bool {
	return d.Scope() == rescind.ScopeJTI && d.Issuer() != r.Digest(recordfmt.StartKey).Issuer()
}
