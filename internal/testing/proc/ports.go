package proc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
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
		if !needsBlock {
			return l.Addr().String(), l.Close()
		}
		ports.leases, ports.next, ports.end = append(ports.leases, l), port+1, port+blockSize
	}
	return "", fmt.Errorf("find a free port: %w", err)
}
