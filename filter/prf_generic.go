//go:build !(amd64 || arm64) || purego

package filter

// hash computes the function p of start and each of n strings, and stores the n results from out on. n is at least 1.
func hash(p *prf, start *uint128, strings *string, n int, out *uint128) {
	hashPortable(p, start, strings, n, out)
}
