package token

import (
	"crypto/sha256"
	"encoding/hex"

	"rescind"
)

// addSuccessorSession makes a token without a session end when the token that replaced it, its successor, logs out. raw
// is the token's text.
//
// An application that begins to set sid must renew the tokens that lack it. It sets the successor's sid to the SHA-256
// of the old token, so that every renewal of one token joins the same session. The successor's logout knows nothing
// else about the old token. So checks of the old token also look up that session.
//
// The old token's own logout does not revoke that session. Most tokens without a session never get such a successor,
// and each of their logouts would keep a second record for the maximum token lifetime.
func (signed *signedToken) addSuccessorSession(raw string) {
	isRenewable := signed.isAccessToken() || signed.Type == TypeRefresh
	if signed.Token.Session != "" || !isRenewable {
		return
	}

	if signed.names == nil {
		ids := append(make([]name, 0, 2), name{Token: signed.Token})
		signed.names = &nameSet{issuers: signed.issuer.issuerNames, ids: ids}
	}
	sum := sha256.Sum256([]byte(raw))
	signed.names.successor = hex.EncodeToString(sum[:])
	signed.names.add(&signed.names.ids, successorLabel, rescind.Token{Session: signed.names.successor})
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
