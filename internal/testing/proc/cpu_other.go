//go:build !linux

package proc

import (
	"errors"
	"time"
)

// CPU is not known here.
func CPU(...int) (time.Duration, error) {
	return 0, errors.New("measuring the processor time of a process needs Linux")
}

// OwnCPU is not known here.
func OwnCPU(int) (time.Duration, error) { return CPU() }

// children are not known here.
func children(int) ([]int, error) { return nil, nil }
