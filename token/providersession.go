package token

// noteLongSession warns once if a provider has issued a for a login that is older than the maximum token lifetime. The
// provider knows nothing of a logout here, and keeps refreshing the session after that logout's record has expired.
//
// A token counts as a provider's if a public key verifies it, wherever that key comes from. The tokens of the packages
// sessions and issuer are exempt, because those ask Rescind at each refresh.
func (v *Verifier) noteLongSession(a *signedToken, c *claims) {
	_, hasSecret := a.key.Public.([]byte)
	isOwn := hasSecret || c.Login != 0 || a.issuer.Keys != nil
	isOfProvider := !isOwn && a.isAccessToken()
	if !isOfProvider || c.AuthTime == 0 || c.issued <= c.AuthTime.Add(v.clusterLifetime()) {
		return
	}

	if seen := &a.issuer.seen.longSession; !seen.Load() && !seen.Swap(true) {
		v.config.Logger.Warn("a token's auth_time shows a session that outlasts the record of a logout, so a session that "+
			"is logged out only here can return; unless the issuer asks Rescind at each refresh, raise "+
			"tokens.max-lifetime to the issuer's longest session", "iss", a.Token.Issuer, "lifetime", v.clusterLifetime())
	}
}
