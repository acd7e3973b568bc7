package compare

// This file has the trial of bench services that times one service's checks.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
)

func (b *servicesBench) compareChecks(ctx context.Context, f *fixture.Fixture) error {
	strict := &serviceSystem{key: "strict", name: "Rescind, strict"}
	if err := b.addLocalFollower(ctx, f, strict, "RESCIND_CHECKS_ON_STALE=strict"); err != nil {
		return err
	}
	systems := []*serviceSystem{b.system(rescindKey), strict, b.system("redis"), b.system("nats")}

	grid := report.Grid{
		Title:  "A check in a verifying service",
		Prefix: "services.*.",
		Columns: []report.Label{
			{"check, ns", "check_ns"}, {"times as fast as Redis", "speedup.check"}, {"allocations", "allocations"},
			{"request, ns", "request_ns"}, {"times as fast as Redis", "speedup.request"}, {"modules", "modules"},
		},
		Caption: fmt.Sprintf("A check asks the list about a verified token. A request is the middleware and a handler, "+
			"with the HS256 tokens of %d users. The modules are those that the system's package links, besides "+
			"golang-jwt.", b.tokens),
	}
	tokens := make([]string, b.tokens)
	sessions := make([]string, b.tokens)
	for i := range tokens {
		sessions[i] = sessionOf(i)
		raw, err := logIn(b.signer, i)
		if err != nil {
			return err
		}
		tokens[i] = raw
	}

	var steps report.Steps
	for _, s := range systems {
		grid.Row(s.name, s.key)
		steps.Add(s.name, func() error {
			_, err := b.sampleApp("services."+s.key+".request_ns", s.app, atRandom(tokens))
			return cmp.Or(err, b.sampleChecks(ctx, s, sessions))
		})
	}
	if err := b.r.Interleave(ctx, b.rounds, steps); err != nil {
		return err
	}

	for _, s := range systems {
		prefix := "services." + s.key + "."
		for _, kind := range []string{"check", "request"} {
			b.r.Ratio(prefix+"speedup."+kind, "services.redis."+kind+"_ns", prefix+kind+"_ns", report.Higher)
		}
		check := func() { _, _ = s.isRevoked(ctx, sessions[0]) } // sampleChecks has judged the answer.
		b.r.Set(prefix+"allocations", testing.AllocsPerRun(1000, check))

		modules, err := countModules(ctx, s.client)
		if err != nil {
			return err
		}
		b.r.Set(prefix+"modules", float64(modules))
	}
	b.r.Grid(grid)
	b.r.Ratio("services.strict.check_ratio", "services.strict.check_ns", "services.rescind.check_ns", report.Lower)
	b.r.Notef("A strict check takes %s times as long as the default.", b.r.Number("services.strict.check_ratio"))
	return nil
}

// sampleChecks adds one round of checks of live sessions.
func (b *servicesBench) sampleChecks(ctx context.Context, s *serviceSystem, sessions []string) error {
	checks := 0
	began := time.Now()
	for ; time.Since(began) < b.slice; checks += len(sessions) {
		for _, session := range sessions {
			if isRevoked, err := s.isRevoked(ctx, session); isRevoked || err != nil {
				return errors.Join(errors.New("a live session is refused"), err)
			}
		}
	}
	b.r.Sample("services."+s.key+".check_ns", float64(time.Since(began))/float64(checks))
	return nil
}

// countModules returns how many modules a package adds to a program that has golang-jwt. Its own module counts too.
func countModules(ctx context.Context, path string) (int, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", path).Output()
	if err != nil {
		return 0, fmt.Errorf("list the modules of %s; run this command inside the repository: %w", path, err)
	}
	modules := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	isJWT := func(module string) bool { return strings.HasPrefix(module, "github.com/golang-jwt/") }
	return len(slices.DeleteFunc(modules, isJWT)), nil
}
