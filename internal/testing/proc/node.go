package proc

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// NodeProgram returns the path of the program rescind. It looks beside this executable, then builds the program in dir,
// and as a last resort looks on the PATH.
func NodeProgram(ctx context.Context, dir string) (string, error) {
	if self, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(self), "rescind")
		if _, err := os.Stat(beside); err == nil {
			return beside, nil
		}
	}
	out := filepath.Join(dir, "rescind")
	if err := Build(ctx, "rescind/cmd/node", out); err == nil {
		return out, nil
	} else if path, lookErr := exec.LookPath("rescind"); lookErr == nil {
		return path, nil
	} else {
		return "", &Missing{What: "there is no program rescind, and it cannot be built here: " + err.Error()}
	}
}

// NodeFiles holds the files that the processes of one cluster share.
type NodeFiles struct {
	program, dir string
	Key          []byte // of the cluster
	Admin        string // the admin token
}

// NewNodeFiles writes the secrets and the issuer that the nodes trust into dir.
func NewNodeFiles(program, dir, issuer, audience, alg string, jwks []byte) (*NodeFiles, error) {
	f := &NodeFiles{program: program, dir: dir, Key: make([]byte, 32), Admin: rand.Text()}
	rand.Read(f.Key) // never fails
	issuers := fmt.Sprintf("- issuer: %s\n  algorithms: [%s]\n  jwks-file: %s\n  audience: [%s]\n",
		issuer, alg, f.path("jwks.json"), audience)
	for name, content := range map[string]string{
		"cluster.key": base64.StdEncoding.EncodeToString(f.Key) + "\n", "admin.token": f.Admin + "\n",
		"jwks.json": string(jwks), "issuers.yaml": issuers,
	} {
		if err := os.WriteFile(f.path(name), []byte(content), 0o600); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func (f *NodeFiles) path(name string) string { return filepath.Join(f.dir, name) }

// Command returns "rescind serve" with the shared settings, followed by the flags in more.
func (f *NodeFiles) Command(name, addr string, more ...string) []string {
	return append([]string{
		f.program, "serve", "--node.name", name, "--http.addr", addr, "--data.dir", f.path(name),
		"--cluster.key-file", f.path("cluster.key"), "--admin.token-file", f.path("admin.token"), "--tokens.issuers",
		f.path("issuers.yaml"),
		"--shutdown.delay", "0s", "--log.level", "warn",
		"--store.empty-until", time.Now().Add(time.Hour).Format(time.RFC3339), // Tokens may be minted before the start.
	}, more...)
}

// Get requests url, and returns the status. The status is 0 if there was no answer.
func Get(ctx context.Context, client *http.Client, url string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, Drain(resp)
}

// Drain reads an answer to its end, so that its connection is used again.
func Drain(resp *http.Response) error {
	_, err := io.Copy(io.Discard, io.LimitReader(resp.Body, 1<<20))
	return errors.Join(err, resp.Body.Close())
}
