package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"rescind/internal/network/admission"
	"rescind/internal/server/extauthz"
	"rescind/internal/server/httpapi"
)

// endpoint is a server on its listener.
type endpoint interface {
	// run serves until stop is called or the listener fails. After stop, its error has no meaning.
	run() error

	// stop waits for requests in progress until ctx ends, and then closes their connections.
	stop(ctx context.Context) error
}

type httpEndpoint struct {
	server   *http.Server
	listener net.Listener
}

func (s httpEndpoint) run() error {
	if s.server.TLSConfig != nil {
		return s.server.ServeTLS(s.listener, "", "")
	}
	return s.server.Serve(s.listener)
}

func (s httpEndpoint) stop(ctx context.Context) error {
	err := s.server.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.server.Close())
	}
	return err
}

// grpcGrace is how long a stopping server waits for calls. It is longer than any unary call takes.
const grpcGrace = 2 * time.Second

type grpcEndpoint struct {
	server   *grpc.Server
	listener net.Listener
}

func newGRPCEndpoint(
	l net.Listener, api *httpapi.API, cert *certificate, calls *admission.Limiter, options ...grpc.ServerOption,
) grpcEndpoint {
	if cert != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(cert.config())))
	}
	return grpcEndpoint{extauthz.NewGRPCServer(api, calls, options...), extauthz.Paced(l)}
}

func (s grpcEndpoint) run() error { return s.server.Serve(s.listener) }

// stop waits at most grpcGrace, because health-check streams never end by themselves.
func (s grpcEndpoint) stop(ctx context.Context) error {
	stopped := make(chan struct{})
	go func() { defer close(stopped); s.server.GracefulStop() }()
	grace, cancel := context.WithTimeout(ctx, grpcGrace)
	defer cancel()
	select {
	case <-stopped:
	case <-grace.Done():
		s.server.Stop()
		<-stopped
	}
	return nil
}
