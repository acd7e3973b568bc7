// Package faults checks that nodes keep their guarantees under faults. Its commands fail if a guarantee is broken.
//
//   - lab faults ([RunFaults]) kills, pauses and isolates nodes, and checks that no node reports less staleness than
//     it really has.
//   - lab simulate ([RunSimulate]) runs in virtual time. It checks the protocol's guarantees in randomized fault
//     simulations.
package faults
