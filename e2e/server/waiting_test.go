package server

import (
	"crypto/tls"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

func TestServeAnswersProbesWhileItWaitsForTheDatabase(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			d := sqltest.New(t, sqltest.Postgres)
			link, err := netfault.NewLink(netfault.Config{}) // The link leads nowhere yet.
			launch.Must(t, err)
			t.Cleanup(link.Close)

			addr := launch.FreeAddr(t)
			url := strings.Replace(d.URL(), d.Server.Addr, link.Addr(), 1)
			cmd := exec.Command(launch.Rescind(t), "serve", "--store.url", url, "--gossip.off=true", "--http.addr", addr,
				"--shutdown.delay=0s")
			if scheme == "https" {
				dir := t.TempDir()
				fixtures.WriteServerCertificate(t, dir, 1)
				cmd.Args = append(cmd.Args,
					"--http.tls-cert-file", filepath.Join(dir, "cert.pem"), "--http.tls-key-file", filepath.Join(dir, "key.pem"))
			}
			node := launch.Start(t, "the node", cmd)

			status := func(path string) int { return probeStatus(scheme + "://" + addr + path) }
			node.Await("the node is alive", func() bool { return status("/healthz") == http.StatusOK })
			for _, path := range []string{"/readyz", "/readyz/fresh", "/v1/check"} {
				if got := status(path); got != http.StatusServiceUnavailable {
					t.Errorf("%s answers %d", path, got)
				}
			}

			link.Lead(d.Server.Addr)
			node.Await("the node is ready", func() bool { return status("/readyz") == http.StatusOK })
			node.Stop()
		})
	}
}

// probeStatus returns the status of a URL, or 0. Like the kubelet, it accepts any certificate.
func probeStatus(url string) int {
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	client := http.Client{Transport: transport, Timeout: fixtures.Patience}
	response, err := client.Get(url)
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}
