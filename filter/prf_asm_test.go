//go:build (amd64 || arm64) && !purego

package filter

import "testing"

// TestOnLesserProcessors: without the instructions for two blocks, or for AES at all, the hashes are the same.
func TestOnLesserProcessors(t *testing.T) {
	for name, has := range map[string]*bool{"VAES": &hasVAES, "AES": &hasAES} {
		t.Run("without "+name, func(t *testing.T) {
			defer func(was bool) { *has = was }(*has)
			*has = false
			for n := range 100 {
				checkHash(t, testPRF, testPRF.start, randomString(n), randomString(99-n))
			}
		})
	}
}
