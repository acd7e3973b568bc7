package issuertext

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"rescind/token"
)

// Comparison finds out whether a follower looks tokens up by the names under which its parent files their logouts. It
// logs each new conflict. It is safe for concurrent use.
type Comparison struct {
	log *slog.Logger

	mu          sync.Mutex // mu guards the fields below.
	own, parent []token.TrustedIssuer
	conflict    error
}

// NewComparison returns a Comparison that knows neither side yet.
func NewComparison(log *slog.Logger) *Comparison { return &Comparison{log: log} }

// SetOwn takes the follower's [Texts].
func (c *Comparison) SetOwn(texts map[string]string) { c.set(&c.own, texts) }

// SetParent takes the parent's [Texts].
func (c *Comparison) SetParent(texts map[string]string) { c.set(&c.parent, texts) }

func (c *Comparison) set(side *[]token.TrustedIssuer, texts map[string]string) {
	var issuers []token.TrustedIssuer
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if issuer, err := Issuer(name, texts[name]); err == nil && !issuer.EventsOnly {
			issuers = append(issuers, issuer)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	*side = issuers
	before := fmt.Sprint(c.conflict)
	c.conflict = compare(c.own, c.parent)
	if c.conflict != nil && c.conflict.Error() != before {
		c.log.Warn("logged-out tokens would pass at this follower", "cause", c.conflict)
	}
}

// Conflict returns an error that names both sides' values, or nil if they fit or one side is unknown.
func (c *Comparison) Conflict() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.conflict
}

// Counterpart returns the parent's issuer whose logouts own looks up, or the zero value.
func (c *Comparison) Counterpart(own token.TrustedIssuer) token.TrustedIssuer {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, parent := range c.parent {
		if looksUpIssuer(own, parent) {
			return parent
		}
	}
	return token.TrustedIssuer{}
}

// compare needs only one shared issuer, because either side may also trust issuers that the other never sees.
func compare(follower, parent []token.TrustedIssuer) error {
	sharesIssuer := false
	for _, own := range follower {
		for _, theirs := range parent {
			if !looksUpIssuer(own, theirs) {
				continue
			}
			sharesIssuer = true
			if err := compareClaims(own, theirs); err != nil {
				return err
			}
		}
	}

	if sharesIssuer || len(follower) == 0 || len(parent) == 0 {
		return nil
	}
	return fmt.Errorf("the issuer is %q here, but the parent files logouts under %q; give both the same "+
		"guard.Config.Issuer.Issuer, or list the parent's name in IssuerAliases (in a settings file, issuer and "+
		"issuer-aliases)", namesOf(follower), namesOf(parent))
}

func namesOf(issuers []token.TrustedIssuer) string {
	var names []string
	for _, issuer := range issuers {
		names = append(names, issuer.Issuer)
	}
	return strings.Join(names, ", ")
}

// looksUpIssuer reports whether own looks every token of the parent up under the parent's name. The parent's aliases do
// not help, because it files nothing under them.
func looksUpIssuer(own, parent token.TrustedIssuer) bool {
	if own.Issuer == parent.Issuer || slices.Contains(own.IssuerAliases, parent.Issuer) {
		return true
	}

	// A verifier also looks a token up under the token's own iss.
	tokensCarryName := !parent.AllowNoIss && !parent.AllowAnyIss && len(parent.IssuerAliases) == 0
	coversName := func(alias string) bool {
		prefix, isPrefix := strings.CutSuffix(alias, "*")
		return isPrefix && strings.HasPrefix(parent.Issuer, prefix)
	}
	acceptsName := own.AllowAnyIss || slices.ContainsFunc(own.IssuerAliases, coversName)
	return tokensCarryName && acceptsName
}

func compareClaims(own, parent token.TrustedIssuer) error {
	return cmp.Or(
		userClaim.compare(own.SubjectClaim, parent.SubjectClaim),
		prefixClaim.compare(own.SubjectPrefixClaim, parent.SubjectPrefixClaim),
		sessionClaim.compare(own.SessionClaim, parent.SessionClaim),
	)
}

// claimSetting is a setting that names a claim, or alternatives such as "id or userId".
type claimSetting struct {
	key      string
	field    string // This is the field of guard.Config.
	standard string // A verifier looks this claim up whatever the setting says.
}

var (
	userClaim    = claimSetting{key: "subject-claim", field: "UserClaim", standard: "sub"}
	prefixClaim  = claimSetting{key: "subject-prefix-claim", field: "Issuer.SubjectPrefixClaim"}
	sessionClaim = claimSetting{key: "session-claim", field: "Issuer.SessionClaim", standard: "sid"}
)

func (s claimSetting) compare(own, parent string) error {
	if parent == "" {
		return nil
	}
	lookedUp := append(strings.Split(own, " or "), s.standard)
	for filed := range strings.SplitSeq(parent, " or ") {
		if slices.Contains(lookedUp, filed) {
			return nil
		}
	}
	return fmt.Errorf("guard.Config.%s (in a settings file, %s) is %q here, but %q at the parent; use the parent's value",
		s.field, s.key, cmp.Or(own, s.standard), parent)
}
