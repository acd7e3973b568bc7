// Package opening holds what the packages that open a guard have in common: their [Backend], and how an
// application that hosts a node describes that node, waits for it, and learns of its problems.
package opening

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"rescind/guard"
	"rescind/internal/network/admission"
	"rescind/internal/wiring/settingtext"
)

// Application is what a guard.Config says about the guard's node.
type Application struct {
	DB       *sql.DB // DB may be nil.
	Issuer   string
	Lifetime time.Duration
	Secrets  [][]byte // These secrets verify access tokens.
	Logger   *slog.Logger
}

// Split divides cfg into the part that configures the node, and the Config for guard.Open. That Config has no DB,
// because the node owns the store, and its CacheSize is overridden by the environment.
func Split(cfg guard.Config) (Application, guard.Config) {
	app := Application{
		DB:       cfg.DB,
		Issuer:   cmp.Or(cfg.Issuer.Issuer, guard.DefaultIssuer),
		Lifetime: cfg.Lifetime,
		Secrets:  secretsOf(cfg),
		Logger:   cmp.Or(cfg.Logger, slog.Default()),
	}
	cfg.DB = nil
	cfg.CacheSize = cacheSize(cfg)
	return app, cfg
}

// cacheSize returns RESCIND_TOKENS_CACHE_SIZE if that is set, and otherwise cfg.CacheSize. It does not report an
// invalid value, because the start of the node does, together with the other problems of the environment.
func cacheSize(cfg guard.Config) int {
	setting := settingtext.CacheTokens
	setting.Default = cfg.CacheSize
	environ := Environ(cfg.Getenv, []string{settingtext.Variable(setting.Key)})
	return Take(NewReading(environ), setting)
}

func secretsOf(cfg guard.Config) [][]byte {
	all := slices.Concat([][]byte{cfg.Secret, cfg.Issuer.HS256Secret}, cfg.OtherSecrets, cfg.Issuer.HS256MoreSecrets)
	return slices.DeleteFunc(all, func(secret []byte) bool { return len(secret) == 0 })
}

// Warn logs warnings about the settings, and names each setting by its variable.
func (a Application) Warn(warnings ...string) {
	for _, warning := range warnings {
		a.Logger.Warn(settingtext.InVariables(warning), "component", "rescind")
	}
}

// DefaultCapacity returns the maximum number of records if revocations.max is not set. Under a memory limit, the number
// is low enough to leave most of the memory to the application.
func DefaultCapacity() int {
	return admission.ProcessMemoryLimit().Records(settingtext.MaxRevocations.Default)
}

// UniqueName returns the host's name with a random suffix, because several replicas may run on one host.
func UniqueName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "replica"
	}
	return fmt.Sprintf("%.57s-%s", host, strings.ToLower(rand.Text()[:6])) // A name has at most 64 bytes.
}

// Node is a member or a follower that has been started.
type Node interface {
	Ready() <-chan struct{}
	Failed() <-chan struct{}
	Err() error
}

// AwaitReady returns nil once the node is ready. If the node fails or ctx ends first, the error says why the node is
// not ready, in the words that reasons returns.
func AwaitReady(ctx context.Context, node Node, reasons func() []string) error {
	select {
	case <-node.Ready():
		return nil
	case <-node.Failed():
		return node.Err()
	case <-ctx.Done():
		why := strings.Join(reasons(), "; ")
		return fmt.Errorf("wait until the node is ready: %w: %s", context.Cause(ctx), why)
	}
}

// Error returns err as the named package reports it, with each setting named by its variable. It returns nil for nil.
func Error(pkg string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", pkg, inVariables{error: err})
}

type inVariables struct{ error }

func (e inVariables) Error() string { return settingtext.InVariables(e.error.Error()) }
func (e inVariables) Unwrap() error { return e.error }
