// Package stress checks that nodes keep their guarantees under stress. Its commands fail if a guarantee is broken.
//
//   - bench faults ([RunFaults]) kills, pauses and isolates nodes, and checks that no node reports less staleness than
//     it really has.
//   - bench load ([RunLoad]) sends a mix of checks, logins, refreshes and logouts, and checks every response against
//     the logouts so far. It loads nodes, or an API that package apiclient can call.
//   - bench simulate ([RunSimulate]) runs in virtual time. It checks the protocol's guarantees in randomized fault
//     simulations, and computes the propagation delay of up to 10,000 nodes and of followers behind relays.
package stress
