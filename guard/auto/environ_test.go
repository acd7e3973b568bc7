package auto

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"rescind/token"
)

func TestGetenvAndLoggerReplaceThoseOfTheProcess(t *testing.T) {
	eachImport(t, testGetenvAndLoggerReplaceThoseOfTheProcess)
}

func testGetenvAndLoggerReplaceThoseOfTheProcess(t *testing.T, via entrance) {
	t.Setenv("RESCIND_STORE_KIND", "no such store")
	t.Setenv("RESCIND_CLUSTER_ALONE", "true")
	synctest.Test(t, func(t *testing.T) {
		cfg, log, settings := app, new(running), map[string]string{}
		cfg.Getenv = func(name string) string { return settings[name] }
		cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
		if _, err := via(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "RESCIND_CLUSTER_ALONE") {
			t.Fatalf("a variable of the process counts: %v", err)
		}
		settings["RESCIND_CLUSTER_ALONE"] = "true"
		g := must(via(t.Context(), cfg))
		defer g.Close()
		if _, err := g.Check(t.Context(), mint("")); !errors.Is(err, token.ErrNotReady) {
			t.Errorf("a token without a user: got %v, want ErrNotReady", err)
		}
		synctest.Wait() // The node logs that it is ready after it has let Open return.
		if !log.hasLogged("msg=ready") || !log.hasLogged("UserClaim") {
			t.Error("Logger lacks the messages of the node or of the verifier")
		}
	})
}
