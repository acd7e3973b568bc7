package netpolicy

import (
	"errors"
	"syscall"
)

// Windows has its own numbers for the errors of sockets. No other system uses them.
const (
	abortedOnWindows = syscall.Errno(10053) // WSAECONNABORTED
	resetOnWindows   = syscall.Errno(10054) // WSAECONNRESET
)

// IsReset reports whether err says that the other side has broken off the connection.
func IsReset(err error) bool {
	onUnix := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	onWindows := errors.Is(err, resetOnWindows) || errors.Is(err, abortedOnWindows)
	return onUnix || onWindows
}
