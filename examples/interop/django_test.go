package interop_test

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// TestThiefAgainstTheDjangoPage runs the page's classes in Simple JWT. The script reads the secret, begins a login, and
// waits for a line after it has checked the password. It then prints the access token of that login, of a refresh of an
// earlier login, and of a new login.
func TestThiefAgainstTheDjangoPage(t *testing.T) {
	const python = "/usr/bin/python3" // where Debian's packages are
	probe := exec.Command(python, "-c", "import requests, rest_framework_simplejwt")
	if out, err := probe.CombinedOutput(); err != nil {
		t.Skipf("%s lacks Simple JWT or requests: %v\n%.200s", python, err, out)
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile("../../docs/server/django.md")
	check(err)
	var classes string
	for _, block := range regexp.MustCompile("(?s)```python\n(from .*?)```").FindAllSubmatch(page, -1) {
		classes += string(block[1])
	}

	key := rand.Text() + rand.Text()
	g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{
		Secret:   []byte(key),
		Lifetime: 24 * time.Hour,
		Issuer:   token.TrustedIssuer{Preset: "simplejwt"},
	})
	check(err)
	defer g.Close()

	django := exec.CommandContext(t.Context(), python, "-B", "testdata/django_thief.py", classes)
	django.Stderr = t.Output()
	in, err := django.StdinPipe()
	check(err)
	out, err := django.StdoutPipe()
	check(err)
	check(django.Start())
	t.Cleanup(func() { django.Wait() })
	lines := bufio.NewReader(out)
	next := func() string {
		line, err := lines.ReadString('\n')
		check(err)
		return strings.TrimSpace(line)
	}

	fmt.Fprintln(in, key)
	next()
	check(g.LogoutUser(t.Context(), "7"))
	fmt.Fprintln(in)
	for _, underWay := range []string{"login", "refresh"} {
		if _, err := g.Check(t.Context(), next()); !errors.Is(err, token.ErrRevoked) {
			t.Errorf("the token of the thief's %s gets %v, want %v", underWay, err, token.ErrRevoked)
		}
	}
	if _, err := g.Check(t.Context(), next()); err != nil {
		t.Errorf("the owner's next login gets %v", err)
	}
}
