package manual_test

import (
	"cmp"
	"strings"

	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/preset"
)

const frameworksKinds = `
## Other tokens with the same key

A preset refuses the other tokens that its library signs, except those in the last column. The libraries without a row
sign only what your login code gives them.

No preset knows the tokens that your own code signs with the same key, such as reset links. If they have the claims of
an access token, they cannot be told apart. Sign them with another key, or give them a claim such as
~"purpose": "reset"~ and list it in [~refuse-claims~](../server/issuers.md#which-tokens-pass).
`

// otherTokensTable lists the samples with which package preset is tested.
func otherTokensTable() string {
	table := header("preset", "refused", "cannot be told apart")
	for _, p := range preset.All() {
		var refused, passing []string
		for _, other := range fixtures.OtherTokens[p.Name] {
			switch {
			case !other.Passes:
				refused = append(refused, other.Kind)
			case other.RefuseClaim != "":
				passing = append(passing, other.Kind+", unless `refuse-claims` lists "+code(other.RefuseClaim))
			case other.Audience != "":
				passing = append(passing, other.Kind+", unless you set `audience`")
			default:
				passing = append(passing, other.Kind)
			}
		}
		if len(refused)+len(passing) > 0 {
			table += row(code(p.Name), strings.Join(refused, ", "), cmp.Or(strings.Join(passing, "; "), "none"))
		}
	}
	return table
}
