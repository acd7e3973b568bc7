// Package stress checks that nodes keep their guarantees under stress. Its commands fail if a guarantee is broken.
//
//   - lab faults ([RunFaults]) kills, pauses and isolates nodes, and checks that no node reports less staleness than
//     it really has.
//   - bench load ([RunLoad]) sends a mix of checks, logins, refreshes and logouts, and checks every response against
//     the logouts so far. It loads nodes, or an API that package apiclient can call.
//   - lab simulate ([RunSimulate]) runs in virtual time. It checks the protocol's guarantees in randomized fault
//     simulations.
package stress
