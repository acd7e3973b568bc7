package proc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// Ports come from below the range that the system hands out, because any connection could take one of those between
// FreeAddr and the start of the server.
const (
	firstPort  = 11000
	blockSize  = 50
	blockCount = 420
)

// ports hands out the ports of one block after another. A process leases a block by listening on its first port until
// the process ends, so that test programs which run at the same time never pick the same port.
var ports struct {
	mu        sync.Mutex
	leases    []net.Listener // kept so that the garbage collector does not close them
	next, end int            // the unused ports of the latest block
}

// FreeAddr returns a loopback address on which nobody listens, and which no other call returns while this process runs.
func FreeAddr() (addr string, err error) {
	ports.mu.Lock()
	defer ports.mu.Unlock()
	for range 200 {
		needsBlock := ports.next == ports.end
		port := ports.next
		if needsBlock {
			port = firstPort + blockSize*rand.N(blockCount) // #nosec G404 -- it only spreads processes
		} else {
			ports.next++
		}
		var l net.Listener
		if l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err != nil {
			continue
		}
		if needsBlock {
			ports.leases = append(ports.leases, l)
			ports.next, ports.end = port+1, port+blockSize
		} else if err = closeProbe(l); err == nil {
			return l.Addr().String(), nil
		}
	}
	return "", fmt.Errorf("find a free port: %w", err)
}

// closeProbe closes a listener, and returns an error if its port still accepts connections. A child process that
// another goroutine has just forked holds a copy of every socket until it executes its program.
func closeProbe(l net.Listener) error {
	if err := l.Close(); err != nil {
		return err
	}

	const timeout = 100 * time.Millisecond // Some systems retry a refused connection for seconds.
	if conn, err := net.DialTimeout("tcp", l.Addr().String(), timeout); err == nil {
		conn.Close()
		return fmt.Errorf("a child process still holds %v", l.Addr())
	}
	return nil
}
