//go:build !amd64 || purego

package filter

// mayHoldThree is [blockedBloom.mayHoldEach] for three hashes: bit i+1 is the answer for hashes[i].
func mayHoldThree(f *blockedBloom, hashes *[3]uint128) uint64 { return mayHoldThreePortable(f, hashes) }
