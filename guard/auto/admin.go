package auto

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"rescind/internal/network/admission"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/httpapi"
	"rescind/internal/wiring/startup"
	"rescind/token"
)

const (
	// adminConnections bounds the file descriptors and the memory that the admin listener takes from the application.
	adminConnections = 128

	// adminGrace is how long a closing admin server waits for requests in progress.
	adminGrace = 2 * time.Second
)

// adminServer serves the admin API, the metrics and the dashboard.
type adminServer struct {
	api     *httpapi.API
	server  *http.Server
	stop    context.CancelFunc
	running sync.WaitGroup
}

// serveAdmin listens on admin.addr. The API shares the guard's verifier and issuer name, so that what an administrator
// revokes is what the guard checks.
func (r *replica) serveAdmin(verifier *token.Verifier, issuer string) error {
	c, err := startup.AdminConfig(r.settings)
	if err != nil {
		return err
	}

	log := r.app.Logger.With("component", "rescind")
	c.Node = r.node
	c.Verifier = verifier
	c.Issuer = issuer
	c.Logger = log

	now := time.Now()
	settings := httpapi.SettingsStatus{Digest: r.settings.Digest(), LoadedAt: now, ReadAt: now}
	c.Settings = func() httpapi.SettingsStatus { return settings }

	api, err := httpapi.New(c)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", r.settings.Admin.Addr)
	if err != nil {
		return fmt.Errorf("admin.addr: %w; each replica on a host needs its own port", err)
	}

	hasAdministrators := c.AdminToken != nil || len(c.Admins) > 0 || c.AdminScope != ""
	if !hasAdministrators {
		r.app.Warn("admin.addr serves only metrics and health; for 'rescind status', 'rescind suspend' and the dashboard, " +
			"set admin.token-file too")
	}

	var hosts startup.HostCheck
	hosts.Update(r.settings)
	limited := admission.NewLimiter("connections to admin.addr", adminConnections, log).Listener(listener)
	handler := hosts.Handler(listener, adminAndChecks(api))

	ctx, stop := context.WithCancel(context.Background())
	s := &adminServer{api: api, server: api.NewServer("", handler), stop: stop}
	s.running.Go(func() { api.Run(ctx) })
	s.running.Go(func() {
		if err := s.server.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
			log.Error("the admin API has stopped; restart the program", "error", err)
		}
	})
	log.Info("serving the admin API", "address", listener.Addr().String())
	r.admin = s
	return nil
}

// adminAndChecks adds /v1/check to the admin endpoints, because a replica has no other listener for 'rescind check'.
func adminAndChecks(api *httpapi.API) http.Handler {
	admin := api.AdminHandler()
	public := api.PublicHandler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == forwardauth.Path {
			public.ServeHTTP(w, r)
			return
		}
		admin.ServeHTTP(w, r)
	})
}

func (s *adminServer) close() error {
	defer s.running.Wait()
	defer s.stop()

	s.api.Drain() // Open event streams would otherwise last for all of adminGrace.
	ctx, cancel := context.WithTimeout(context.Background(), adminGrace)
	defer cancel()
	if err := s.server.Shutdown(ctx); err != nil {
		return s.server.Close()
	}
	return nil
}
