package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"runtime"
	"slices"

	"rescind/internal/base/userfile"
	"rescind/internal/wiring/config"
	"rescind/token"
)

// inputWarnings returns a warning for each value that the node uses as given although it looks like a mistake.
func inputWarnings(cfg *config.Config) []string {
	return slices.Concat(config.IgnoredVariables(os.Environ()), cfg.Warnings(), databaseWarnings(cfg))
}

// logInputs logs the input warnings and the data directory. Call it before the node creates that directory.
func logInputs(cfg *config.Config, log *slog.Logger) {
	for _, warning := range inputWarnings(cfg) {
		log.Warn(warning)
	}
	if !cfg.StoresOnDisk() {
		return
	}
	entries, err := os.ReadDir(cfg.Data.Dir)
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.Name() == "lost+found" })
	if len(entries) == 0 && (err == nil || os.IsNotExist(err)) {
		log.Info("the data directory is new and holds no revocations", "dir", userfile.Absolute(cfg.Data.Dir))
		return
	}
	log.Info("using the existing data directory", "dir", userfile.Absolute(cfg.Data.Dir))
}

// keyWarnings returns what the verifier of 'rescind serve' would log about the issuers' keys and secrets. It leaves
// errors to checkAPI.
func keyWarnings(cfg *config.Config) (warnings []string) {
	log := slog.New(warningCollector{&warnings})
	node := newOfflineNode(cfg)
	verifier, err := token.NewVerifier(context.Background(), verifierConfig(cfg, node, log))
	if err != nil {
		return nil
	}
	defer verifier.Close()
	issuers, _ := TrustedIssuers(cfg)
	_, _ = verifier.PrepareIssuers(issuers)
	return warnings
}

// warningCollector is a slog.Handler that keeps the verifier's warnings as sentences.
type warningCollector struct{ warnings *[]string }

func (warningCollector) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}
func (c warningCollector) WithAttrs([]slog.Attr) slog.Handler { return c }
func (c warningCollector) WithGroup(string) slog.Handler      { return c }

func (c warningCollector) Handle(_ context.Context, r slog.Record) error {
	for attr := range r.Attrs {
		if attr.Key == "issuer" {
			*c.warnings = append(*c.warnings, "tokens.issuers: "+attr.Value.String()+": "+r.Message)
		}
	}
	return nil
}

// Warnings returns the settings that [Serve] accepts but that are probably not what the operator wants.
func Warnings(cfg *config.Config) []string {
	found := slices.Concat(inputWarnings(cfg), keyWarnings(cfg), cfg.Inapplicable())
	if len(cfg.Tokens.Issuers) == 0 && cfg.Issuer.URL == "" {
		found = append(found, "tokens.issuers is empty: every token is refused; for a program that calls auto.Open, "+
			"add --embedded")
	}
	if a := cfg.Admin; cmp.Or(a.TokenFile, a.TokensFile, a.ClientCAFile, a.Scope) == "" {
		found = append(found,
			"admin.token-file is not set, and there is no other admin credential: nobody can revoke by name or see the "+
				"node's status")
	}
	if runtime.GOOS == "windows" { // Windows files have no such permission bits.
		return found
	}
	files := cfg.SecretFiles()
	for _, setting := range slices.Sorted(maps.Keys(files)) {
		if info, err := os.Stat(files[setting]); err == nil && info.Mode().Perm()&0o007 != 0 {
			found = append(
				found,
				fmt.Sprintf("%s: every user of this machine can open %s, which holds a secret; run chmod o= on "+
					"it", setting, files[setting]),
			)
		}
	}
	return found
}
