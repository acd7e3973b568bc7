// Package rollouts changes what running replicas are made of, while users log in and out. Each replica runs site.API
// on loopback.
//
// TestRandomRollouts changes the replicas' store, lifetime and secret. TestRolloutBesidePreviousRelease runs replicas
// of two releases on one database, and rolls back; .ci/nightly builds the previous release for it.
package rollouts
