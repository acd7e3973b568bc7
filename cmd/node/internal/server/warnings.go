package main

import (
	"context"
	"log/slog"
	"os"
	"slices"

	"rescind/cmd/node/config"
	"rescind/internal/userfile"
	"rescind/token"
)

// accidents returns a warning for each value that is used as given although it looks like an accident.
func accidents(cfg *config.Config) []string {
	return slices.Concat(config.IgnoredVariables(os.Environ()), cfg.Warnings())
}

// logInputs logs the accidents and the data directory. Call it before the node creates that directory.
func logInputs(cfg *config.Config, log *slog.Logger) {
	for _, warning := range accidents(cfg) {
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
// errors to checkFace.
func keyWarnings(cfg *config.Config) (warnings []string) {
	log := slog.New(warningCollector{&warnings})
	node := unopened{maxLifetime: cfg.Tokens.MaxLifetime}
	verifier, err := token.NewVerifier(context.Background(), verifierConfig(cfg, node, log))
	if err != nil {
		return nil
	}
	defer verifier.Close()
	issuers, _ := issuerConfigs(cfg)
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
