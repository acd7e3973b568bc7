//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// How far selected shifts, for each word of a block.
DATA ·shifts<>+0(SB)/8, $58
DATA ·shifts<>+8(SB)/8, $52
DATA ·shifts<>+16(SB)/8, $46
DATA ·shifts<>+24(SB)/8, $40
GLOBL ·shifts<>(SB), RODATA|NOPTR, $32

// ASK shifts the answer for hash I into AX: at and has, for all four words at once. The block is
// not read atomically as a whole, and need not be: its bits are only ever set.
#define ASK(I) \
	MULXQ        (16*I+uint128_hi)(SI), CX, CX; \
	SHLQ         $5, CX; \
	VPBROADCASTQ (16*I+uint128_lo)(SI), Y3; \
	VPSRLVQ      Y0, Y3, Y3; \
	VPAND        Y1, Y3, Y3; \
	VPSLLVQ      Y3, Y2, Y3; \
	VMOVDQU      (BX)(CX*1), Y4; \
	VPTEST       Y3, Y4; \
	ADCQ         AX, AX

// func mayHoldThree(f *blockedBloom, hashes *[3]uint128) uint64
TEXT ·mayHoldThree(SB), NOSPLIT, $0-24
	CMPB ·hasAVX2(SB), $0
	JNE  wide
	JMP  ·mayHoldThreePortable(SB)

wide:
	MOVQ     f+0(FP), AX
	MOVQ     hashes+8(FP), SI
	MOVQ     blockedBloom_blocks(AX), BX
	MOVQ     (blockedBloom_blocks+8)(AX), DX // their number, by which MULX multiplies
	VMOVDQU  ·shifts<>(SB), Y0
	VPCMPEQQ Y1, Y1, Y1
	VPSRLQ   $63, Y1, Y2                // 1 in each word
	VPSRLQ   $58, Y1, Y1                // 63 in each word
	XORL     AX, AX
	ASK(2)
	ASK(1)
	ASK(0)
	ADDQ     AX, AX
	MOVQ     AX, ret+16(FP)
	VZEROUPPER
	RET
