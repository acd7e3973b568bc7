package histories_test

// This file has the changes that a team makes to its settings.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind/guard"
)

// release has the settings of an application. Its slices are never modified.
type release struct {
	name    string // The empty name means a guard with only a secret. Tokens have this iss.
	aliases []string

	userClaim, sessionClaim string

	secrets          []string // The application signs with the first.
	lifetime, window time.Duration
}

func (r release) String() string {
	return fmt.Sprintf("name %q %q, claims %q %q, secrets %v, lifetime %v, window %v",
		r.name, r.aliases, r.userClaim, r.sessionClaim, r.secrets, r.lifetime, r.window)
}

func (r release) issuer() string { return cmp.Or(r.name, guard.DefaultIssuer) }

func (r release) lists(issuer string) bool {
	return r.issuer() == issuer || slices.Contains(r.aliases, issuer)
}

func (r release) hasClaims() bool { return r.userClaim != "" || r.sessionClaim != "" }

func (r release) isUnnamed() bool { return r.name == "" && len(r.aliases) == 0 }

// named returns r with this name and these aliases.
func (r release) named(name string, aliases ...string) release {
	r.name = name
	r.aliases = slices.DeleteFunc(slices.Clone(aliases), func(alias string) bool { return alias == r.issuer() })
	slices.Sort(r.aliases)
	r.aliases = slices.Compact(r.aliases)
	return r
}

func (r release) withAlias(alias string) release {
	return r.named(r.name, append([]string{alias}, r.aliases...)...)
}

func (r release) withSecrets(secrets ...string) release {
	r.secrets = secrets
	return r
}

// step is one rollout.
type step struct {
	label string
	release
	isDeclared bool

	mustStart   bool // The manual says that this step works.
	canRollBack bool // The manual says that its rollback works.
}

// procedure returns a step that works in both directions.
func procedure(label string, r release) step {
	return step{label: label, release: r, mustStart: true, canRollBack: true}
}

var (
	usualNames    = []string{"", "shop", "store"}
	userClaims    = []string{"id", "uid"}
	sessionClaims = []string{"login", "device"}
	lifetimes     = []time.Duration{time.Hour, 2 * time.Hour}
	windows       = []time.Duration{0, 20 * time.Minute, 40 * time.Minute}
)

func (h *history) firstRelease() release {
	return release{
		name:         pick(h, "", "shop"),
		userClaim:    pick(h, "", "", "id"),
		sessionClaim: pick(h, "", "", "login"),
		secrets:      []string{h.fresh("secret")},
		lifetime:     pick(h, lifetimes...),
		window:       pick(h, 0, windows[1]),
	}
}

// nextSteps returns the rollouts of a random change.
func (h *history) nextSteps() []step {
	return pick(h,
		h.extendClaim, h.extendClaim, h.replaceClaim, h.rename, h.changeNames, h.changeNames, h.declareChange,
		h.rotateSecret, h.replaceLeakedSecret, h.changeLifetime, h.changeWindow,
	)()
}

// pickClaim returns one of the claims of r, and the values that it may have.
func (h *history) pickClaim(r *release) (claim *string, values []string) {
	if h.oneIn(2) {
		return &r.userClaim, userClaims
	}
	return &r.sessionClaim, sessionClaims
}

func (h *history) extendClaim() []step {
	next := h.present
	claim, values := h.pickClaim(&next)
	if *claim == "" {
		*claim = pick(h, values...)
		return []step{{label: "add a claim", release: next, mustStart: true}}
	}
	*claim += " or " + h.fresh("other")
	return []step{{label: "append an alternative", release: next, mustStart: true}}
}

func (h *history) replaceClaim() []step {
	next := h.present
	claim, values := h.pickClaim(&next)
	*claim = pick(h, "", values[0], values[1])
	return []step{{label: "change or drop a claim", release: next}}
}

func (h *history) rename() []step {
	name, former := h.fresh("name"), h.present
	first := former.withAlias(name)
	second := first.named(name, first.aliases...).withAlias(former.issuer())
	return []step{
		procedure("rename, rollout 1", first),
		procedure("rename, rollout 2", second),
		{label: "rename, rollout 3", release: second.named(name)},
	}
}

func (h *history) changeNames() []step {
	present, other := h.present, pick(h, usualNames...)
	return []step{pick(h,
		step{label: "change or drop the name", release: present.named(other, present.aliases...)},
		step{label: "change the name, with an alias", release: present.named(other).withAlias(present.issuer())},
		step{label: "add an alias", release: present.withAlias(cmp.Or(other, guard.DefaultIssuer))},
		step{label: "drop the aliases", release: present.named(present.name)},
	)}
}

func (h *history) declareChange() []step {
	next := h.replaceClaim()[0].release
	if !h.oneIn(3) {
		next = pick(h, h.present, next).named(pick(h, "shop", "store", h.fresh("name")))
	}
	return []step{{label: "declare a change", release: next, isDeclared: true, mustStart: true}}
}

func (h *history) rotateSecret() []step {
	former, next := h.present.secrets[0], h.fresh("secret")
	return []step{
		procedure("rotate, rollout 1", h.present.withSecrets(former, next)),
		procedure("rotate, rollout 2", h.present.withSecrets(next, former)),
		procedure("rotate, rollout 3", h.present.withSecrets(next)),
	}
}

func (h *history) replaceLeakedSecret() []step {
	return []step{{label: "replace a leaked secret", release: h.present.withSecrets(h.fresh("secret")), mustStart: true}}
}

func (h *history) changeLifetime() []step {
	next := h.present
	next.lifetime = lifetimes[0] + lifetimes[1] - next.lifetime
	return []step{procedure("change Lifetime", next)}
}

func (h *history) changeWindow() []step {
	next := h.present
	next.window = pick(h, windows...)
	return []step{procedure("change RefreshWindow", next)}
}

const rollBackLabel = "roll back"

func (h *history) rollBack(last step) step {
	return step{label: rollBackLabel, release: h.past[len(h.past)-2], mustStart: last.canRollBack}
}

// firstClaim returns the claim that counts in the test's tokens, which have all claims but the appended ones.
func firstClaim(setting string) string {
	first, _, _ := strings.Cut(setting, " or ")
	return first
}
