package stream

import (
	"context"
	"net"
	"sync"
	"testing"
)

// routes maps addresses in memory to their DialFunc.
var routes sync.Map

// DialFunc opens a connection in memory.
type DialFunc func(context.Context) (net.Conn, error)

func init() {
	dialSocket := dialTCP
	dialTCP = func(ctx context.Context, network, address string) (net.Conn, error) {
		if dial, isRouted := routes.Load(address); isRouted {
			return dial.(DialFunc)(ctx)
		}
		return dialSocket(ctx, network, address)
	}
}

// Route leads all dials of address to dial, until the test ends.
func Route(t *testing.T, address string, dial DialFunc) {
	routes.Store(address, dial)
	t.Cleanup(func() { routes.Delete(address) })
}
