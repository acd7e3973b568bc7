//go:build !linux

package netfault

import (
	"context"
	"time"
)

// sleepInKernel does not wait, because only Linux has timerfd.
func sleepInKernel(context.Context, time.Duration) bool { return false }
