//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// What the top bits of both halves of a block become when it is doubled.
DATA ·carries<>+0(SB)/8, $0x87
DATA ·carries<>+8(SB)/8, $1
GLOBL ·carries<>(SB), RODATA|NOPTR, $16

// ENCRYPT does the rounds of AES-128 on a block that has met round key 0, and ENCRYPT2 on two.
#define ENCRYPT(B) \
	VAESENC X1, B, B; VAESENC X2, B, B; VAESENC X3, B, B; VAESENC X4, B, B; VAESENC X5, B, B; \
	VAESENC X6, B, B; VAESENC X7, B, B; VAESENC X8, B, B; VAESENC X9, B, B; VAESENCLAST X10, B, B
#define ENCRYPT2(B) \
	VAESENC Y1, B, B; VAESENC Y2, B, B; VAESENC Y3, B, B; VAESENC Y4, B, B; VAESENC Y5, B, B; \
	VAESENC Y6, B, B; VAESENC Y7, B, B; VAESENC Y8, B, B; VAESENC Y9, B, B; VAESENCLAST Y10, B, B

// func hash(p *prf, start *uint128, strings *string, n int, out *uint128)
TEXT ·hash(SB), NOSPLIT, $0-40
	CMPB ·hasAES(SB), $0
	JNE  aes
	JMP  ·hashPortable(SB)

aes:
	MOVQ p+0(FP), AX
	MOVQ start+8(FP), BX
	MOVQ strings+16(FP), R8
	MOVQ n+24(FP), R9
	MOVQ out+32(FP), R10

	// The round keys, each in both halves of its register.
	VBROADCASTF128 (prf_rounds+0)(AX), Y0
	VBROADCASTF128 (prf_rounds+16)(AX), Y1
	VBROADCASTF128 (prf_rounds+32)(AX), Y2
	VBROADCASTF128 (prf_rounds+48)(AX), Y3
	VBROADCASTF128 (prf_rounds+64)(AX), Y4
	VBROADCASTF128 (prf_rounds+80)(AX), Y5
	VBROADCASTF128 (prf_rounds+96)(AX), Y6
	VBROADCASTF128 (prf_rounds+112)(AX), Y7
	VBROADCASTF128 (prf_rounds+128)(AX), Y8
	VBROADCASTF128 (prf_rounds+144)(AX), Y9
	VBROADCASTF128 (prf_rounds+160)(AX), Y10

next: // X11 is the sum
	MOVQ    (R8), SI
	MOVQ    8(R8), CX
	VPXOR   (BX), X0, X11
	CMPQ    CX, $16
	JB      short
	JE      last
	VMOVDQU prf_offsets(AX), X13
	CMPQ    CX, $32
	JBE     block
	CMPB    ·hasVAES(SB), $0
	JE      block

	// The first two blocks at once: of a UUID, that is all but the last.
	VPXOR        (SI), Y0, Y12
	VPXOR        prf_offsets(AX), Y12, Y12
	ENCRYPT2(Y12)
	VEXTRACTF128 $1, Y12, X14
	VPXOR        X14, X11, X11
	VMOVDQU      (prf_offsets+16)(AX), X13
	ADDQ         $16, SI
	SUBQ         $16, CX
	JMP          add

block: // more than 16 of the CX bytes from SI on are left
	VPXOR (SI), X0, X12
	VPXOR X13, X12, X12
	ENCRYPT(X12)

add: // X12 is what the block at SI gave, X13 its offset
	VPXOR X12, X11, X11
	ADDQ  $16, SI
	SUBQ  $16, CX
	CMPQ  CX, $16
	JBE   last

	VPSHUFD $0x13, X13, X14 // double the offset: the top bits, each where it carries to
	VPSRAD  $31, X14, X14
	VPAND   ·carries<>(SB), X14, X14
	VPADDQ  X13, X13, X13
	VPXOR   X14, X13, X13
	JMP     block

last: // CX bytes are left, 1 to 16 of a string of at least 16
	VMOVDQU -16(SI)(CX*1), X12

finish: // X12 is the last block, CX how many bytes of it are new
	SHLQ    $4, CX
	VPXOR   prf_tails(AX)(CX*1), X12, X12
	VPXOR   X12, X11, X11
	ENCRYPT(X11)
	VMOVDQU X11, (R10)
	ADDQ    $16, R8
	ADDQ    $16, R10
	DECQ    R9
	JNZ     next
	VZEROUPPER
	RET

short: // the whole string is shorter than a block
	CMPQ    CX, $8
	JB      tiny
	VMOVQ   (SI), X12
	VMOVHPS -8(SI)(CX*1), X12, X12
	JMP     finish

tiny:
	VPXOR X12, X12, X12
	TESTQ CX, CX
	JZ    finish
	CMPQ  CX, $4
	JB    bytes
	MOVL  (SI), DX
	MOVL  -4(SI)(CX*1), DI
	SHLQ  $32, DI
	ORQ   DI, DX
	VMOVQ DX, X12
	JMP   finish

bytes: // the first, the middle and the last of up to 3
	MOVQ    CX, R11
	SHRQ    $1, R11
	MOVBLZX (SI), DX
	MOVBLZX (SI)(R11*1), DI
	SHLL    $8, DI
	ORL     DI, DX
	MOVBLZX -1(SI)(CX*1), DI
	SHLL    $16, DI
	ORL     DI, DX
	VMOVQ   DX, X12
	JMP     finish
