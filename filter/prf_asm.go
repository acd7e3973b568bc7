//go:build (amd64 || arm64) && !purego

package filter

import "golang.org/x/sys/cpu"

// hasAES says whether hash goes to AES instructions or to hashPortable.
var hasAES = cpu.X86.HasAES && cpu.X86.HasAVX || cpu.ARM64.HasAES

// hasVAES says whether an instruction takes two blocks. The check of a whole token is bound by how many
// instructions for AES the processor begins in a cycle.
var hasVAES = cpu.X86.HasAVX512VAES

// hash sets n hashes from out on to the function p of start and each of n
// strings. n is at least 1. It reads nothing of the strings but their bytes.
//
//go:noescape
func hash(p *prf, start *uint128, strings *string, n int, out *uint128)
