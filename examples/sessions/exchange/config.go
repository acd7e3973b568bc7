package exchange

import (
	"database/sql"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

const day = 24 * time.Hour

// GuardConfig describes the old tokens and the new ones. For the first deployment, also set RESCIND_STORE_EMPTY_UNTIL,
// as docs/library/first-rollout.md says. Otherwise the new list refuses every old token.
func GuardConfig(db *sql.DB, accessSecret, refreshSecret []byte) guard.Config {
	return guard.Config{
		DB:            db,
		Secret:        accessSecret,
		RefreshSecret: refreshSecret, // It marks the old refresh tokens as such.
		UserClaim:     "id",
		AllowMissing:  []string{"sid"}, // The old refresh tokens have no session.
		Lifetime:      365 * day,       // No session lives longer, however active it is.
		Issuer: token.TrustedIssuer{
			AccessLifetime:  2 * time.Hour, // the lifetime of the old access tokens
			RefreshLifetime: 7 * day,       // the lifetime of the old refresh tokens
		},
	}
}

var SessionsConfig = sessions.Config{
	AccessLifetime: 15 * time.Minute, // the lifetime of the new access tokens
	IdleLifetime:   7 * day,          // Each refresh gives another 7 days.
	MaxPerUser:     3,
}
