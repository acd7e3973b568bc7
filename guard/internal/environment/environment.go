// Package environment reads the RESCIND_* variables for packages auto and gossipguard, so that each variable has the
// same meaning, default and checks in both.
package environment

import (
	"fmt"

	"rescind/guard"
	"rescind/guard/internal/opening"
	"rescind/internal/wiring/config"
	"rescind/internal/wiring/settingtext"
)

// Loader returns the source of the settings of a guard with this configuration.
func Loader(cfg guard.Config) config.Loader {
	environ := opening.Environ(cfg.Getenv, settingtext.Variables())
	return config.Loader{Environ: environ, Auto: true, HasDB: cfg.DB != nil, StartsNode: true}
}

// Load returns the settings of the application's node, and logs what is doubtful about them.
func Load(loader config.Loader, app opening.Application) (*config.Config, error) {
	c, err := loader.Load()
	if err != nil {
		return nil, err
	}
	if c.Given("tokens.max-lifetime") && c.Tokens.MaxLifetime != app.Lifetime {
		return nil, fmt.Errorf("RESCIND_TOKENS_MAX_LIFETIME is %v, but guard.Config.Lifetime is %v; remove the variable, "+
			"because Lifetime is the maximum token lifetime", c.Tokens.MaxLifetime, app.Lifetime)
	}

	if app.Lifetime != 0 {
		c.SetMaxLifetime(app.Lifetime)
	}
	if !c.Given("revocations.max") {
		c.Revocations.Max = opening.DefaultCapacity()
	}
	// A node with a data directory keeps the host's plain name, by which cluster.members knows it.
	if c.Node.Name == "" && !c.StoresOnDisk() {
		c.Node.Name = opening.UniqueName()
	}

	app.Warn(config.IgnoredVariables(loader.Environ)...)
	app.Warn(c.Warnings()...)
	return c, nil
}

// Options returns what the application decides about its member, besides the settings.
func Options(settings *config.Config, app opening.Application) config.MemberOptions {
	return config.MemberOptions{
		Capacity:     config.Capacity{Records: settings.Revocations.Max},
		Issuer:       app.Issuer,
		TokenSecrets: app.Secrets,
		DB:           app.DB,
		Logger:       app.Logger,
	}
}
