package token

import (
	"fmt"
	"testing"
	"time"

	"rescind"
)

// suspendingNode knows of a suspension of every subject. Its checks find only the records of its node.
type suspendingNode struct{ *node }

func (suspendingNode) SuspendedUntil(_, _ string) (time.Time, bool) {
	return epoch.Add(time.Second), true
}

// datedAhead returns a token of the user alice that is dated at the given time.
func datedAhead(iat time.Time) string {
	const format = `{"iss":%q,"aud":%q,"sub":"alice","iat":%d,"exp":%d}`
	return signHS(hsHeader, fmt.Sprintf(format, testIssuer, testAudience, iat.Unix(), iat.Add(time.Hour).Unix()))
}

func TestARefusedTokenFromAClockAheadMovesTheCutoffOnlyIfItsUserIsSuspended(t *testing.T) {
	iat := epoch.Add(5 * time.Second)
	revoking := newNode(atEpoch)
	revoking.Override = rescind.Revoked

	for name, c := range map[string]struct {
		checker     Checker
		wantErr     error
		wantCovered bool
	}{
		"suspended": {checker: suspendingNode{newNode(atEpoch)}, wantErr: rescind.ErrSuspended, wantCovered: true},
		"revoked":   {checker: revoking, wantErr: ErrRevoked},
	} {
		v := newVerifier(t, nil, func(cfg *VerifierConfig) { cfg.Checker = c.checker }, hsIssuer())
		_, err := v.Verify(datedAhead(iat))
		wantError(t, err, c.wantErr)

		user := rescind.Key{Scope: rescind.ScopeSub, Issuer: testIssuer, ID: "alice"}
		next, _ := v.Complete(rescind.Revocation{Key: user})
		if isCovered := !next.IssuedBefore.Before(iat); isCovered != c.wantCovered {
			t.Errorf("%s: the next cutoff covers the token: %t, want %t", name, isCovered, c.wantCovered)
		}
	}
}
