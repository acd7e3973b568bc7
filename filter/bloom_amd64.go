//go:build !purego

package filter

import "golang.org/x/sys/cpu"

// hasAVX2 says whether mayHoldThree goes to vector instructions or to mayHoldThreePortable. It also
// needs MULX, which came with them.
var hasAVX2 = cpu.X86.HasAVX2 && cpu.X86.HasBMI2

// mayHoldThree is [blockedBloom.mayHoldEach] for three hashes: bit i+1 is the answer for hashes[i].
// Fewer instructions wait for memory than in Go, so the processor gets on to what follows sooner.
//
//go:noescape
func mayHoldThree(f *blockedBloom, hashes *[3]uint128) uint64
