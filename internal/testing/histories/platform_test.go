package histories_test

// This file starts and stops the programs, and applies the cures that their errors name.

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/guard/sqlguard"
	"rescind/token"
)

// kind says which of the application's settings a program has.
type kind string

const (
	api         kind = "the API"
	windowless  kind = "a service without the window"
	unnamed     kind = "a service without the name"
	sessionless kind = "a service without the session's claim"
	sameConfig  kind = "a script with the API's settings"
	onlySecret  kind = "a script with only the secret"
)

func (k kind) settings(r release) release {
	switch k {
	case windowless:
		r.window = 0
	case sessionless:
		r.sessionClaim = ""
	case unnamed:
		r = r.named("")
	case onlySecret:
		r = release{secrets: r.secrets, lifetime: r.lifetime}
	}
	return r
}

type service struct {
	kind
	isOnSQLGuard bool     // Otherwise the service imports gossipguard.
	replica      *replica // The pointer is nil while the service is down.
}

func (h *history) newService(k kind) *service { return &service{kind: k, isOnSQLGuard: !h.oneIn(3)} }

type replica struct {
	*guard.Guard
	kind
	release release // These are the application's settings, of which kind may omit some.
}

func (r *replica) String() string { return fmt.Sprintf("%s (%s)", r.kind, r.release) }

var (
	clusterKey = []byte("the key of the cluster of a test")
	quiet      = slog.New(slog.DiscardHandler)
)

func secretOf(name string) []byte { return []byte(name + "q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo") }

func configOf(r release) guard.Config {
	cfg := guard.Config{
		Secret: secretOf(r.secrets[0]),
		Issuer: token.TrustedIssuer{
			Issuer:        r.name,
			IssuerAliases: r.aliases,
			AllowNoIss:    true,
			SessionClaim:  r.sessionClaim,
			RefreshWindow: r.window,
		},
		UserClaim: r.userClaim,
		Lifetime:  r.lifetime,
		Logger:    quiet,
	}
	for _, other := range r.secrets[1:] {
		cfg.OtherSecrets = append(cfg.OtherSecrets, secretOf(other))
	}
	return cfg
}

// open starts a replica of s. A change is declared unless until is zero.
func (h *history) open(s *service, r release, until time.Time) (*replica, error) {
	variables := map[string]string{
		"RESCIND_CLUSTER_KEY":     base64.StdEncoding.EncodeToString(clusterKey),
		"RESCIND_GOSSIP_OFF":      "true",
		"RESCIND_REVOCATIONS_MAX": "10000",
	}
	if !until.IsZero() {
		variables["RESCIND_TOKENS_CHANGE_UNTIL"] = until.Format(time.RFC3339)
	}
	cfg := configOf(s.settings(r))
	cfg.DB = h.database.Connect(h).DB
	cfg.Getenv = func(name string) string { return variables[name] }

	open := gossipguard.Open
	if s.isOnSQLGuard {
		open = sqlguard.Open
	}
	ctx, cancel := context.WithTimeout(h.Context(), time.Minute)
	defer cancel()
	g, err := open(ctx, cfg)
	h.tally.add("starts")
	h.note("start %s, on sqlguard: %t; the error is %v", s.kind, s.isOnSQLGuard, err)
	if err != nil {
		return nil, err
	}
	h.Cleanup(func() { g.Close() })
	return &replica{Guard: g, kind: s.kind, release: r}, nil
}

// start opens a replica, and lets it check a good token.
func (h *history) start(s *service, r release, until time.Time) (*replica, error) {
	started, err := h.open(s, r, until)
	if err != nil {
		return nil, err
	}

	if len(h.past) == 0 {
		time.Sleep(time.Second) // A new list refuses the tokens of its first second.
	}
	if _, err := started.Check(h.Context(), h.logIn(r, shortLife).tokens[0]); err != nil {
		if !s.isLikeAScript(r) || h.hasServedLikeAScript {
			h.fail("%s has opened, and refuses a good token: %v", started, err)
		}
		h.tally.add("limit: a service looks like a script")
		refusal := started.Verifier().NameKeeper().Check(h.Context()) // The replica logs this error.
		started.Close()
		return nil, fmt.Errorf("the replica is not ready: %v", refusal)
	}
	h.hasServedLikeAScript = h.hasServedLikeAScript || s.isLikeAScript(r)
	time.Sleep(3 * time.Second / 2) // The other replicas read what this one has stated, and may adopt its name.
	return started, nil
}

// isLikeAScript reports whether a replica of s has only a secret, and imports sqlguard. The manual says that it may
// open without serving, unless such a replica has served before.
func (s *service) isLikeAScript(r release) bool {
	own := s.settings(r)
	return s.isOnSQLGuard && own.isUnnamed() && !own.hasClaims()
}

func (h *history) stop(s *service) {
	if s.replica != nil {
		h.must(s.replica.Close())
		s.replica = nil
	}
}

func (h *history) running() (all []*replica) {
	for _, s := range h.services {
		if s.replica != nil {
			all = append(all, s.replica)
		}
	}
	return all
}

// rollOut takes a step in every service, and cures each refused start.
func (h *history) rollOut(s step) (wasCured bool) {
	h.tally.add("step: " + s.label)
	if h.oneIn(4) {
		for _, service := range h.services {
			h.stop(service)
		}
		h.note("all replicas stop")
		time.Sleep(pick(h, 0, 15*time.Minute, 15*time.Minute, 70*time.Minute, 3*time.Hour))
	}

	var refusals []string
	for {
		h.note("%s, declared: %t; %s", s.label, s.isDeclared, s.release)
		err := h.replaceReplicas(s)
		if err == nil {
			break
		}
		if s.mustStart && !h.mayHaveLostItsName() {
			h.fail("the manual's step is refused: %v", err)
		}
		if slices.Contains(refusals, err.Error()+s.String()) {
			h.fail("the cure has not worked: %v", err)
		}
		refusals = append(refusals, err.Error()+s.String())
		s = h.cure(s, err)
	}

	h.present = s.release
	h.past = append(h.past, s.release)
	h.oracle.admit(h.logIn(s.release, shortLife), h.logIn(s.release, s.lifetime-s.window))
	h.endSomebody(pick(h, h.running()...), true)
	h.judge(s.release, h.running()...)
	return len(refusals) > 0
}

// mayHaveLostItsName reports whether the API has only a secret, and has had other names. It may then have adopted
// those, and the manual asks for them before any further change.
func (h *history) mayHaveLostItsName() bool {
	return h.present.isUnnamed() && slices.ContainsFunc(h.past, func(r release) bool { return !r.isUnnamed() })
}

// declareFor is long enough for a rollout of two services.
const declareFor = 20 * time.Second

// replaceReplicas starts a new replica of each service, and then stops its old one.
func (h *history) replaceReplicas(s step) error {
	h.incoming = s.release
	var until time.Time
	if s.isDeclared {
		until = time.Now().Add(declareFor)
	}

	// As the manual says, a service without a name follows its API to other names, and through a declared change.
	services := slices.Clone(h.services)
	keepsNames := s.name == h.present.name && slices.Equal(s.aliases, h.present.aliases)
	hasAdopter := services[len(services)-1].kind == unnamed
	mayLead := !hasAdopter || keepsNames && !s.isDeclared && h.hasAdopted
	if mayLead && h.oneIn(2) {
		slices.Reverse(services)
	}

	for _, service := range services {
		started, err := h.startInRollout(service, s.release, until)
		if err != nil {
			return err
		}
		if s.isDeclared {
			h.oracle.giveUp(s.release)
		}

		if old := service.replica; old != nil {
			h.endSomebody(pick(h, old, started), false)
			if s.isDeclared {
				h.oracle.giveUp(s.release)
			}
			h.judge(s.release, old, started)
		}
		h.stop(service)
		service.replica = started
	}
	h.hasAdopted = h.services[len(h.services)-1].kind == unnamed

	if s.isDeclared {
		time.Sleep(time.Until(until) + 6*time.Second) // A replica notices the end within five seconds.
	}
	return nil
}

// startInRollout is start, with the two cures that concern only a service that adopts its name.
func (h *history) startInRollout(s *service, r release, until time.Time) (*replica, error) {
	started, err := h.start(s, r, until)
	switch {
	case err == nil || s.kind != unnamed:
		return started, err
	case strings.Contains(err.Error(), "cannot adopt a name"):
		h.tally.add("cure: set the name")
		s.kind = windowless
	case until.IsZero():
		return nil, err
	default: // A former replica of the API has stated its claim again.
		h.tally.add("cure: start again during a declared change")
		time.Sleep(6 * time.Second)
	}
	return h.start(s, r, until)
}

var (
	otherName  = regexp.MustCompile(`(?:under|by) (?:the name )?"(\w+)"`)
	otherClaim = regexp.MustCompile(`another value of (\S+), .*use "([^"]+)" in every program`)
)

// cure returns s with one of the cures that err names.
func (h *history) cure(s step, err error) step {
	text := err.Error()
	cures := map[string]step{}
	if strings.Contains(text, "RESCIND_TOKENS_CHANGE_UNTIL") {
		declared := s
		declared.isDeclared = true
		cures["declare the change"] = declared
	}
	if found := otherName.FindStringSubmatch(text); found != nil && strings.Contains(text, "IssuerAliases") {
		aliased := s
		aliased.release = s.withAlias(found[1])
		cures["add an alias"] = aliased
	}
	if found := otherClaim.FindStringSubmatch(text); found != nil {
		kept := s
		if strings.Contains(strings.ToLower(found[1]), "session") {
			kept.sessionClaim = found[2]
		} else {
			kept.userClaim = found[2]
		}
		cures["keep the claim"] = kept
	}
	if len(cures) == 0 {
		h.fail("the error names no cure: %v", err)
	}

	chosen := pick(h, slices.Sorted(maps.Keys(cures))...)
	h.tally.add("cure: " + chosen)
	return cures[chosen]
}

// addService starts a second service. If that lacks a claim and is refused, it gets the claim.
func (h *history) addService() {
	s := h.newService(pick(h, windowless, unnamed, sessionless))
	h.tally.add("step: add " + string(s.kind))
	listMayLackClaim := h.present.sessionClaim == "" || h.mayHaveLostItsName()
	if s.kind == sessionless && listMayLackClaim {
		s.kind = windowless
	}

	started, err := h.start(s, h.present, time.Time{})
	if s.kind == sessionless && err != nil && otherClaim.MatchString(err.Error()) {
		h.tally.add("cure: keep the claim")
		s.kind = windowless
		started, err = h.start(s, h.present, time.Time{})
	}
	h.must(err)

	s.replica = started
	h.services = append(h.services, s)
	h.hasAdopted = s.kind == unnamed
	h.endSomebody(started, true)
	h.judge(h.present, h.running()...)
}

// runScript bans a user from a program that checks no token.
func (h *history) runScript() {
	s := &service{kind: pick(h, sameConfig, onlySecret), isOnSQLGuard: true}
	h.tally.add("step: run " + string(s.kind))

	script, err := h.open(s, h.present, time.Time{})
	hasHadDefaultName := slices.ContainsFunc(h.past, func(r release) bool { return r.lists(guard.DefaultIssuer) })
	hasSameImport := slices.ContainsFunc(h.services, func(s *service) bool { return s.isOnSQLGuard })
	mayBeRollback := h.hasServedLikeAScript || hasHadDefaultName && hasSameImport
	if s.kind == onlySecret && err != nil && mayBeRollback && otherClaim.MatchString(err.Error()) {
		h.tally.add("limit: a script looks like a rollback")
		s.kind = unnamed
		script, err = h.open(s, h.present, time.Time{})
	}
	h.must(err)

	h.wantSuccess(script, h.end(script, h.logIn(h.present, shortLife), ban))
	h.must(script.Close())
	h.judge(h.present, h.running()...)
}
