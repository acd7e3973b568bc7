package server

import (
	"errors"
	"fmt"
	"net"

	"rescind/internal/network/admission"
	"rescind/internal/wiring/config"
)

// listeners are the node's HTTP and gRPC sockets. admin and grpc are nil unless their addresses are set.
type listeners struct {
	http, admin, grpc net.Listener
	limits            limits // admits connections to these listeners

	// sockets holds the socket behind each listener's admission limit.
	sockets map[net.Listener]*net.TCPListener
}

// listen opens all configured listeners, or none.
func listen(cfg *config.Config, lim limits) (l listeners, err error) {
	l.limits = lim
	l.sockets = map[net.Listener]*net.TCPListener{}
	for _, one := range []struct {
		key, addr string
		listener  *net.Listener
		limiter   *admission.Limiter
	}{
		{"http.addr", cfg.HTTP.Addr, &l.http, lim.http}, {"admin.addr", cfg.Admin.Addr, &l.admin, lim.admin},
		{"grpc.addr", cfg.GRPC.Addr, &l.grpc, lim.grpc},
	} {
		if one.addr == "" {
			continue
		}
		socket, err := net.Listen("tcp", one.addr)
		if err != nil {
			return l, errors.Join(fmt.Errorf("%s: %w", one.key, err), l.close())
		}
		*one.listener = one.limiter.Listener(socket)
		l.sockets[*one.listener] = socket.(*net.TCPListener)
	}
	return l, nil
}

func (l listeners) close() (err error) {
	for _, one := range []net.Listener{l.http, l.admin, l.grpc} {
		if one != nil {
			err = errors.Join(err, one.Close())
		}
	}
	return err
}
