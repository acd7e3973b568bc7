package visit

// A script may store its ban twice: under the application's name, and under the default name. That second suspension is
// the twin. A command lifts it by the same rule as a guard does.

import (
	"slices"

	"rescind"
	"rescind/internal/issuerrow"
	"rescind/internal/issuertext"
	"rescind/internal/logout"
	"rescind/internal/recordfmt"
	"rescind/internal/storage/sqllog"
	"rescind/token"
)

// liftTwins makes service lift the twin together with a suspension under the chosen issuer. Use that service only for
// reinstatements, because a new suspension would lift the twin too.
func liftTwins(service *logout.Service, rows []sqllog.Settings, chosen sqllog.Settings) {
	table := issuertext.TableOf(&issuerrow.Snapshot{Rows: rows, Fingerprints: chosen.Fingerprints})
	asReplica := issuertext.Logout{Own: token.TrustedIssuer{Issuer: chosen.Issuer}, HasSeenToken: true}
	if filing, err := issuertext.File(asReplica, table); err != nil || !filing.MayHaveTwin {
		return
	}

	namesOf := service.Names
	service.Names = func(user rescind.Key) []rescind.Key {
		names := namesOf(user)
		twin := user
		twin.Issuer = recordfmt.GuardIssuer

		_, isSuspended := service.Abilities.SuspendedUntil(chosen.Issuer, user.ID)
		if isSuspended && !slices.Contains(names, twin) {
			names = append(names, twin)
		}
		return names
	}
}
