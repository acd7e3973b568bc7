//go:build !linux

package netfault

import (
	"context"
	"errors"
	"net"
)

// Forget is not possible here.
func (n *Network) Forget(int) error {
	return errors.New("there are no network namespaces on this system")
}

// Dial is not possible here.
func (n *Network) Dial(context.Context, int, string) (net.Conn, error) {
	return nil, errors.New("there are no network namespaces on this system")
}

// Inside works only on Linux.
func (n *Network) Inside(int, func()) error { return errors.ErrUnsupported }
