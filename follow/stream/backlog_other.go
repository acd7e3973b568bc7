//go:build !unix

package stream

import "net"

// nonBlockingWriter returns writeNothing, because this system has no simple way to write without blocking.
func nonBlockingWriter(net.Conn) func(p []byte) int { return writeNothing }
