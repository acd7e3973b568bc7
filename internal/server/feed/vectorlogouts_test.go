package feed

import (
	"encoding/hex"
	"log/slog"
	"slices"
	"testing"

	"rescind"
	"rescind/cluster"
	"rescind/internal/logout"
	"rescind/token"
)

// logoutVectors returns the vectors about tokens that share a jti. In each, the holder of one token really logs out,
// and the vector has another token. Nobody spells out the names, so they cannot differ from what nodes store.
func logoutVectors(t *testing.T, jwks []byte) (vectors []vector) {
	node := frozenNode(t, vectorsNow)
	none, byUID := settings{}, settings{SubjectClaim: "uid"}
	const shared, placeholder, next = iat + `"jti":"t1",`, iat + `"jti":"1",`, `"iat":1800000100,"jti":"t1",`
	for _, c := range []struct {
		name, verdict string
		settings      settings
		ended, other  string // the claims of the token that logs out, and of the vector's token
	}{
		{"same sub", "revoked", none, shared + `"sub":"ada"`, shared + `"sub":"ada"`},
		{"next login", "valid", none, shared + `"sub":"ada"`, next + `"sub":"ada"`},
		{"another sub", "valid", none, shared + `"sub":"ada"`, shared + `"sub":"bob"`},
		{"same user_id", "revoked", none, shared + `"user_id":7`, shared + `"user_id":"7"`},
		{"another user_id", "valid", none, shared + `"user_id":7`, shared + `"user_id":8`},
		{"same username", "revoked", none, shared + `"username":"ada"`, shared + `"username":"ada"`},
		{"same nested id", "revoked", none, shared + `"user":{"id":7}`, shared + `"user":{"id":7}`},
		{"same email", "revoked", none, shared + `"email":"a@b"`, shared + `"email":"a@b"`},
		{"email beside sub", "revoked", none, shared + `"sub":"ada","email":"a@b"`, shared + `"sub":"ada","email":"c@d"`},
		{"unusable claims", "revoked", none, shared + `"username":"ada"`,
			shared + `"user_id":0,"uid":1.5,"id":"","username":"ada"`},
		{"user_id comes first", "valid", none, shared + `"username":"ada"`, shared + `"username":"ada","user_id":7`},
		{"same pair", "revoked", none, shared + `"sub":"x","user_id":7`, shared + `"sub":"x","user_id":7`},
		{"constant sub", "valid", none, shared + `"sub":"x","user_id":7`, shared + `"sub":"x","user_id":8`},
		{"a pair ends its sub", "revoked", none, shared + `"sub":"x","user_id":7`, shared + `"sub":"x"`},
		{"a pair ends its user_id", "revoked", none, shared + `"sub":"x","user_id":7`, shared + `"user_id":7`},
		{"sub ends a pair", "revoked", none, shared + `"sub":"x"`, shared + `"sub":"x","user_id":7`},
		{"user_id ends a pair", "revoked", none, shared + `"user_id":7`, shared + `"sub":"x","user_id":7`},
		{"user_id equals sub", "revoked", none, shared + `"sub":"7","user_id":8`, shared + `"sub":"7","user_id":7`},
		{"subject-claim ends only sub", "revoked", byUID, shared + `"sub":"ada","uid":7`, shared + `"sub":"ada"`},
		{"only sub ends subject-claim", "revoked", byUID, shared + `"sub":"ada"`, shared + `"sub":"ada","uid":7`},
		{"subject-claim, constant sub", "valid", byUID, shared + `"sub":"x","uid":7`, shared + `"sub":"x","uid":8`},
		{"placeholder", "revoked", none, placeholder + `"sub":"ada","type":"refresh"`, placeholder + `"sub":"ada"`},
		{"placeholder, uid", "revoked", none, placeholder + `"uid":7,"type":"refresh"`, placeholder + `"uid":7`},
	} {
		name := "shared jti, " + c.name
		v := vectorCase{name: name, verdict: c.verdict, settings: c.settings, claims: c.other + `,"n":2`}.vector()
		ended := vectorCase{name: name, settings: c.settings, header: `"kid":"key-1"`, claims: c.ended}.vector()
		v.Revocations, v.Records = logOut(t, node, verifierOf(t, node, jwks, v.Issuer), ended.Token)
		if got := verdictOf(t, node, jwks, v); got != v.Verdict {
			t.Errorf("%s: the node's verdict is %s, want %s", name, got, v.Verdict)
		}
		vectors = append(vectors, v)
	}
	return vectors
}

// logOut logs the holder of raw out, and returns the logout's names and the records that it has added to the feed.
func logOut(t *testing.T, node *cluster.Node, v *token.Verifier, raw string) (names []revokedName, records []string) {
	t.Helper()
	before, plan := readFeed(t, node), v.PlanLogout(token.OwnLogout{Tokens: []string{raw}})
	service := logout.New(node, v, slog.New(slog.DiscardHandler))
	if _, err := service.CarryOut(t.Context(), plan, logout.Sender{}, logout.Wait{}); err != nil {
		t.Fatal(err)
	}
	for _, step := range plan.Steps {
		for _, r := range append(step.Before, step.Revocation) {
			name := revokedName{Scope: r.Scope.String(), Issuer: r.Issuer, ID: r.ID}
			if r.Narrowed {
				name.IssuedBefore = rescind.Narrowed
			} else if !r.IssuedBefore.IsZero() {
				name.IssuedBefore = rescind.MillisOf(r.IssuedBefore)
			}
			names = append(names, name)
		}
	}
	for digest, r := range readFeed(t, node) {
		if before[digest] != r {
			records = append(records, hex.EncodeToString(r.Append(nil)))
		}
	}
	slices.Sort(records)
	return names, records
}
