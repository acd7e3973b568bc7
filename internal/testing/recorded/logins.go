package recorded

import (
	"time"

	"rescind/guard"
	"rescind/token"
)

// LoginSettings returns cfg with the settings of the application that .ci/recorder/logins.go describes.
func LoginSettings(cfg guard.Config) guard.Config {
	cfg.Secret = Secret
	cfg.Lifetime = time.Hour
	cfg.UserClaim = "uid"
	cfg.Issuer = token.TrustedIssuer{Issuer: Issuer}
	return cfg
}
