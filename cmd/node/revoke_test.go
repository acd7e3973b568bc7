package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cmd/node/internal/client"
)

// A mistake in a command is reported before any request is sent.
func TestRevokeMistakes(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a node was asked") }))
	t.Cleanup(node.Close)
	for line, want := range map[string]string{
		"":                                     "exactly one of --scope (with --id), --token and --file",
		"--id ada":                             "exactly one of --scope",
		"--scope sub --id ada --token -":       "exactly one of --scope",
		"--scope user --id ada":                "--scope",
		"--scope sub":                          "--scope sub needs --id",
		"--scope sub --id ada --withdraw":      "--scope iss",
		"--scope sub --id ada --ack most":      "--ack",
		"--scope sub --id ada --timeout 2m":    "at most 1m",
		"--scope sub --id ada --expires-at 12": "use a time such as 2",
		"--scope sub --id ada --expires-in 0s": "above 0",
		"--token - --id ada":                   "--id cannot be combined with --token",
		"--file - --scope user":                "--scope",
		"--file - --timezone Mars":             "--timezone",
		"--scope sub --id ada --dry-run":       "--dry-run needs --file",
		"--file - --reason theft":              "--reason cannot be combined with --file",
		"--scope sub --id a --expires-in 1h --expires-at 2030-01-01T00:00:00Z": "combined with --expires-at",
	} {
		var out, errs strings.Builder
		args := append([]string{"revoke", "--addr", node.URL}, strings.Fields(line)...)
		if code := run(t.Context(), args, strings.NewReader("a.b.c"), &out, &errs); code != client.ExitUsage ||
			!strings.Contains(errs.String(), want) {
			t.Errorf("%q: exit code %d, %s, want %q", line, code, errs.String(), want)
		}
	}
}

// TestRevokeSaysHowLongItIsEnforced: a user who chooses an expiry learns that nodes enforce the revocation for longer.
func TestRevokeSaysHowLongItIsEnforced(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusCreated)
		io.WriteString(w, `{"scope":"sub","confirmed":true,"expires_at":"2030-01-01T00:00:05Z"}`)
	}))
	t.Cleanup(node.Close)
	for flags, want := range map[string]bool{
		"--expires-in 5s": true, "--expires-at 2030-01-01T00:00:05Z": true, "": false,
	} {
		var out, errs strings.Builder
		args := strings.Fields("revoke --scope sub --id ada --addr " + node.URL + " " + flags)
		code := run(t.Context(), args, nil, &out, &errs)
		if code != client.ExitOK || strings.Contains(errs.String(), "until at least 2030-01-01T00:01:35Z") != want {
			t.Errorf("%q: exit code %d, %s", flags, code, &errs)
		}
	}
	margin := fmt.Sprintf("at least %.0fs longer", rescind.RetentionMargin.Seconds())
	if help := client.RevokeCommand().Flag("expires-in").Usage; !strings.Contains(help, margin) {
		t.Errorf("the help of --expires-in is %q, want %q in it", help, margin)
	}
}

// TestRevokeUnconfirmed: a revocation that stands, but that too few have confirmed, has an
// exit code of its own, by itself and in bulk.
func TestRevokeUnconfirmed(t *testing.T) {
	var sent string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		sent = string(b)
		if strings.HasSuffix(r.URL.Path, "/bulk") {
			io.WriteString(w, `{"line":1,"status":201}`+"\n"+`{"line":2,"status":202}`+"\n"+
				`{"done":true,"lines":2,"accepted":2,"failed":0}`+"\n")
			return
		}
		w.WriteHeader(http.StatusAccepted)
		io.WriteString(w, `{"scope":"sub","confirmed":false,"missing":["n2"],"note":"kept for later"}`)
	}))
	t.Cleanup(node.Close)
	for line, want := range map[string]string{
		"--scope sub --id ada --expires-in 1h":        "kept for later",
		"--scope sub --id ada --expires-in 1h --json": "kept for later",
		"--file -": "confirmed 1 of the revocations",
	} {
		var out, errs strings.Builder
		args := append([]string{"revoke", "--addr", node.URL}, strings.Fields(line)...)
		code := run(t.Context(), args, strings.NewReader("{}\n{}\n"), &out, &errs)
		if code != client.ExitUnconfirmed || !strings.Contains(errs.String(), want) {
			t.Errorf("%q: exit code %d, %s%s", line, code, out.String(), errs.String())
		}
		if until, given := strings.CutPrefix(sent, `{"expires_at":"`); given {
			at, err := time.Parse(time.RFC3339, until[:strings.IndexByte(until, '"')])
			if left := time.Until(at); err != nil || left > time.Hour || left < 50*time.Minute {
				t.Errorf("it expires in %v, %v: %s", left, err, sent)
			}
		} else if line != "--file -" {
			t.Errorf("%q sends %s", line, sent)
		}
	}
}

// The error names the mistake when HTTP goes to a TLS port, or the reverse.
func TestWrongProtocol(t *testing.T) {
	plain, secure := httptest.NewServer(http.NotFoundHandler()), httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	for _, command := range []string{"status", "watch"} {
		for addr, want := range map[string]string{
			secure.Listener.Addr().String():             "--addr https://",
			"https://" + plain.Listener.Addr().String(): "--addr http://",
		} {
			var errs strings.Builder
			if code := run(t.Context(), []string{command, "--addr", addr}, nil, io.Discard, &errs); code != client.ExitUsage ||
				!strings.Contains(errs.String(), want) {
				t.Errorf("%s %s: exit code %d, %s", command, addr, code, errs.String())
			}
		}
	}
}

func TestRevokeRefusesAnEmptyFile(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"done":true}`+"\n")
	}))
	t.Cleanup(node.Close)
	for _, c := range []struct {
		file, flags string
		code        int
	}{
		{"", "", client.ExitRefused},
		{"\n", "--dry-run", client.ExitRefused},
		{"", "--allow-empty", client.ExitOK},
		{"jti,exp\n", "", client.ExitOK},
		{"[]", "", client.ExitOK},
	} {
		var errs strings.Builder
		args := strings.Fields("revoke --file - --addr " + node.URL + " " + c.flags)
		code := run(t.Context(), args, strings.NewReader(c.file), io.Discard, &errs)
		if code != c.code || strings.Contains(errs.String(), "--allow-empty") != (code != client.ExitOK) {
			t.Errorf("%+v: exit code %d, %s", c, code, &errs)
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestRevokeGivesUpOnInputWithoutAnEnd(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	for _, c := range []struct {
		want string
		in   readerFunc
	}{
		{"does not end within 16 MiB", func(p []byte) (int, error) { return copy(p, strings.Repeat("x", 4096)), nil }},
		{"interrupted", func([]byte) (int, error) {
			interrupt()
			<-t.Context().Done()
			return 0, io.EOF
		}},
	} {
		var errs strings.Builder
		code := run(ctx, strings.Fields("revoke --file - --dry-run"), c.in, io.Discard, &errs)
		if code != client.ExitRefused || !strings.Contains(errs.String(), c.want) {
			t.Errorf("exit code %d, %s, want %q", code, &errs, c.want)
		}
	}
}
