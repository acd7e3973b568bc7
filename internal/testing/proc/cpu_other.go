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

// Own is not known here.
func Own() (time.Duration, error) { return CPU() }

// children are not known here.
func children(int) ([]int, error) { return nil, nil }

// Usage is not known here.
func Usage(int) (cpu time.Duration, wakeups int, err error) {
	cpu, err = CPU()
	return cpu, 0, err
}
