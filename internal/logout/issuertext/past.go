package issuertext

import (
	"slices"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// PastOf returns what the table says about the earlier names of a guard's issuer. Only rows with the guard's secret
// count, and only if the list has records under their names.
//
//	the guard                               the other rows
//	has no name                             are its application's, because it may be a script
//	has no name with a proven row           are former names
//	has such a name                         are other applications' or a script's, unless they list the guard's name
func (t Table) PastOf(own token.TrustedIssuer) (past issuernames.Past) {
	if IsUnnamed(own) {
		past.IsEstablished = true
		past.IsHelper = t.has(func(row recorded) bool {
			return row.isNamed() && row.secret != otherSecret && (row.isProven() || row.lists(own.Issuer))
		})
		return past
	}

	past.IsEstablished = t.has(func(row recorded) bool { return listsName(own, row.Issuer) && row.isProven() })
	for _, row := range t.where(recorded.hasSameSecret) {
		// A script's copies are under the default name, whose row keeps every alias that it has ever had.
		isSameApplication := row.Issuer != recordfmt.GuardIssuer && slices.Contains(row.IssuerAliases, own.Issuer)
		if isSameApplication || (row.isProven() && !past.IsEstablished) {
			past.Former = append(past.Former, row.Issuer)
		} else {
			past.Likely = append(past.Likely, row.Issuer)
		}
	}
	return past
}
