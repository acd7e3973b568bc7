package token

import "rescind/token/internal/names"

// markerIssuers returns the issuer names of the markers that releases up to 0.14 store beside the revocations of
// issuer. A marker refuses no token. It holds the value of one setting, and expires like a logout.
func markerIssuers(issuer string) (all []string) {
	for _, setting := range []string{
		"session-claim", "subject-claim", "subject-prefix-claim", "issued-at-claim", "client-claim",
		"issuer-aliases", "allow-no-iss", "access-lifetime", "auth-time",
	} {
		all = append(all, names.Beside(issuer, setting))
	}
	return all
}
