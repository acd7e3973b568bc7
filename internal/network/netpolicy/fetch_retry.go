package netpolicy

import (
	"time"
)

// Failed fetches are repeated after RetryMin, twice that, up to RetryMax.
const (
	RetryMin = time.Second
	RetryMax = time.Minute
)
