package followers_test

import (
	"errors"
	"io"
	"maps"
	"testing"

	"rescind"
	"rescind/cluster"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/recorded"
	"rescind/token"
)

// Each of the recorded lists with links of names has one logout or one ban, among its links and markers.
func TestReleasedBookkeepingDoesNotShow(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *recording) {
		if !r.HasLinks {
			return
		}

		for dataDir, bans := range map[string]int{"links/logout": 0, "links/ban": 1} {
			member := r.member(cluster.Config{DataDir: r.Path(dataDir)})
			child := r.withFollower(member)["follower"].(*follower.Node)
			r.trustLinkedIssuer(member)
			r.trustLinkedIssuer(child)

			atMember, atChild := member.Status(), child.Status()
			if atMember.Total != 1 || atMember.Revocations[rescind.ScopeSub] != 1 || member.Suspensions() != bans {
				t.Errorf("%s: the member counts %v and %d bans", dataDir, atMember.Revocations, member.Suspensions())
			}
			if !maps.Equal(atChild.Revocations, atMember.Revocations) || child.Suspensions() != bans {
				t.Errorf("%s: the follower counts %v and %d bans", dataDir, atChild.Revocations, child.Suspensions())
			}
			if atMember.Records < 4 || atChild.Records < 4 {
				t.Errorf("%s: the lists have only %d and %d records", dataDir, atMember.Records, atChild.Records)
			}

			user := member.Digest(rescind.Key{Scope: rescind.ScopeSub, Issuer: "former", ID: "mallory"})
			want := map[rescind.Digest]bool{member.Digest(recordfmt.CreationKey): true, user: true}
			if ban, _ := recordfmt.DecisionDigests(user); bans > 0 {
				want[ban] = true
			}
			feed, _ := member.Feed()
			got := map[rescind.Digest]bool{}
			for _, record := range recordsOf(t, must(feed.Read(t.Context(), ""))) {
				got[record.Digest] = true
			}
			if !maps.Equal(got, want) {
				t.Errorf("%s: the feed has %v, want %v", dataDir, got, want)
			}
		}
	})
}

// trustLinkedIssuer starts a verifier with the names of the recorded application.
func (r *recording) trustLinkedIssuer(node token.Checker) {
	v := must(token.NewVerifier(r.t.Context(), token.VerifierConfig{
		Checker: node, MaxLifetime: recorded.Lifetime, Now: r.Now, Logger: quiet,
		Issuers: []token.TrustedIssuer{{
			Issuer: "shop", IssuerAliases: []string{"former"}, SubjectClaim: "uid", AllowNoIss: true,
			HS256Secret: recorded.Secret, Algorithms: []string{"HS256"},
		}},
	}))
	r.t.Cleanup(v.Close)
}

// recordsOf reads a response of a feed to its end, and closes it.
func recordsOf(t *testing.T, reading *follow.Reading) (all []rescind.Record) {
	t.Helper()
	defer reading.Close()
	for {
		records, err := reading.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		all = append(all, must(records, err)...)
	}
}
