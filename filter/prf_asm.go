//go:build (amd64 || arm64) && !purego

package filter

import "golang.org/x/sys/cpu"

// hasAES says whether hash goes to AES instructions or to hashPortable.
var hasAES = cpu.X86.HasAES || cpu.ARM64.HasAES

// hasVAES says whether an instruction takes two blocks. Package cpu tells that only of processors
// with AVX-512, of which hash uses nothing.
var hasVAES = cpu.X86.HasAVX512VAES && cpu.X86.HasAVX2

// hash sets n hashes from out on to the function p of start and each of n
// strings. n is at least 1. It reads nothing of the strings but their bytes.
//
// It takes pointers because a 16-byte load of two words that Go has just written stalls store forwarding.
//
//go:noescape
func hash(p *prf, start *uint128, strings *string, n int, out *uint128)
