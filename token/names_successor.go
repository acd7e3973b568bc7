package token

import (
	"crypto/sha256"
	"encoding/hex"

	"rescind"
)

// addSuccessorSession makes a token without a session end with the session of its successor. raw is the token's text.
//
// An application that begins to set sid must renew the tokens that lack it. It gives the successor the old token's
// SHA-256 as its sid, so that every renewal of one token joins the same session. The successor's logout cannot compute
// any other name of the old token, so the old token looks that session up.
//
// The old token's own logout does not revoke that session. Most tokens without a session never get such a successor,
// and each of their logouts would keep a second record for the maximum token lifetime.
func (a *signedToken) addSuccessorSession(raw string) {
	isRenewable := a.isAccessToken() || a.Type == TypeRefresh
	if a.Token.Session != "" || !isRenewable {
		return
	}

	if a.names == nil {
		a.names = &nameSet{issuers: a.issuer.issuerNames, ids: append(make([]name, 0, 2), name{Token: a.Token})}
	}
	sum := sha256.Sum256([]byte(raw))
	a.names.successor = hex.EncodeToString(sum[:])
	a.names.add(&a.names.ids, successorLabel, rescind.Token{Session: a.names.successor})
}

// successorLabel is the label of the successor's session under the entry's own issuer name.
const successorLabel = "successor"

// firstLookup returns v.Token, with the successor's session if the token has no session. A lookup matches if any of
// its claims does, so a check then needs no second lookup for that name.
func (v *Verified) firstLookup() rescind.Token {
	t := v.Token
	if t.Session == "" && v.names != nil {
		t.Session = v.names.successor
	}
	return t
}
