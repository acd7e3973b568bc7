//go:build !purego

package filter

import "testing"

func TestMayHoldThreeWithoutAVX2(t *testing.T) {
	defer func(was bool) { hasAVX2 = was }(hasAVX2)
	hasAVX2 = false
	TestMayHoldThree(t)
}
