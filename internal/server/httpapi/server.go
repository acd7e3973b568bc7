package httpapi

import (
	"crypto/tls"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"rescind/internal/logout"
)

// NewServer returns a server for h, which is usually [API.Handler]. The server's timeouts and size limits keep a
// slow or greedy client from holding connections and memory. The server logs to logger, or to slog.Default() if
// logger is nil.
//
// WriteTimeout allows for the longest wait that a revocation can request with ?timeout=. A handler that streams for
// longer must extend its own deadline with [http.ResponseController].
func NewServer(addr string, h http.Handler, logger *slog.Logger) *http.Server {
	return newServer(addr, h, logger, new(atomic.Uint64))
}

// NewServer is like the function [NewServer], but it uses the API's logger and counts failed TLS handshakes in the
// API's metrics.
func (a *API) NewServer(addr string, h http.Handler) *http.Server {
	return newServer(addr, h, a.log, &a.metrics.Handshakes)
}

func newServer(addr string, h http.Handler, logger *slog.Logger, handshakes *atomic.Uint64) *http.Server {
	if logger == nil {
		logger = slog.Default()
	}
	return &http.Server{
		Addr:              addr,
		Handler:           h,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       15 * time.Second,
		WriteTimeout:      logout.MaxWait + 30*time.Second,
		IdleTimeout:       2 * time.Minute,

		// A request may carry a token of 32 KiB twice, in a header and in a cookie, and 16 KiB of other headers.
		// Package admission budgets the memory of a connection by this limit.
		MaxHeaderBytes: 80 << 10,

		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: 128,
			MaxReadFrameSize:     16 << 10,

			// These bound the body data that has arrived and that no handler has read yet.
			MaxReceiveBufferPerStream:     64 << 10,
			MaxReceiveBufferPerConnection: 128 << 10,

			SendPingTimeout: 30 * time.Second,
			PingTimeout:     15 * time.Second,
		},
		ErrorLog: newServerLog(logger, handshakes),
	}
}

// ServerTLS returns a copy of base that requests client certificates whenever Config.AdminCertificates is set. Pass
// onlyAdmins for the admin listener: a certificate that is not an administrator's then fails the handshake. Other
// listeners ignore such a certificate, because clients may have certificates for other purposes.
func (a *API) ServerTLS(base *tls.Config, onlyAdmins bool) *tls.Config {
	c := base.Clone()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return a.settings.Load().access.ServerTLS(base, onlyAdmins), nil
	}
	return c
}
