package client

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"
)

// HealthcheckCommand returns 'rescind healthcheck'.
func HealthcheckCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "healthcheck", Short: "Exit with 0 if the node is ready", Args: onlyAddr}
	fresh := Flags(cmd).Bool("fresh", false, "also fail while the node is out of touch; see checks.on-stale")
	flags := addClientFlags(Flags(cmd), httpAddr, adminAddr)
	flags.isProbe = true
	cmd.RunE = flags.action(func(c *apiClient, ctx context.Context, _ Env) error {
		if *fresh {
			return c.healthcheck(ctx, "/readyz/fresh")
		}
		return c.healthcheck(ctx, "/readyz")
	})
	return cmd
}

// healthcheck returns an error unless the readiness probe at path succeeds.
func (c *apiClient) healthcheck(ctx context.Context, path string) error {
	// The probe sends no secret, and the node's certificate is for its public name, not for a local address.
	if t, ok := c.http.Transport.(*http.Transport); ok {
		t.TLSClientConfig.InsecureSkipVerify = true // #nosec G402 -- see above
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	answer, err := c.do(ctx, http.MethodGet, path, "", nil)
	if err == nil && answer.status != http.StatusOK {
		err = &ExitError{ExitRefused, fmt.Errorf("not ready: %s", Sanitize(string(bytes.TrimSpace(answer.body))))}
	}
	return err
}
