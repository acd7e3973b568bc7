//go:build (amd64 || arm64) && !purego

package filter

import "golang.org/x/sys/cpu"

// hasAES reports whether hash uses AES instructions instead of hashPortable.
var hasAES = cpu.X86.HasAES || cpu.ARM64.HasAES

// hasVAES reports whether one AES instruction can process two blocks. Package cpu reports that only for processors with
// AVX-512, which hash does not need.
var hasVAES = cpu.X86.HasAVX512VAES && cpu.X86.HasAVX2

// hash computes the function p of start and each of n strings, and stores the n results from out on. n is at least 1.
// It reads no memory beyond the strings' bytes.
//
// It takes pointers because a 16-byte load of two words that Go has just written stalls store forwarding.
//
//go:noescape
func hash(p *prf, start *uint128, strings *string, n int, out *uint128)
