package main

import (
	"context"
	"crypto/rand"
	"net"
	"os"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/internal/testing/proc"
)

// TestMain lets the tests start this binary as one of the bench's servers.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == "replica" || os.Args[1] == "nats") {
		program.Main()
		return
	}
	m.Run()
}

// A bench that is killed cannot stop its servers. The system then closes their standard input.
func TestServersEndWithTheirInput(t *testing.T) {
	addr, err := proc.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	secret := "JWT_SECRET=" + rand.Text() + rand.Text()
	wantEndWithInput(t, addr, "replica", "ADDR="+addr, secret, "RESCIND_CLUSTER_ALONE=true")

	if addr, err = proc.FreeAddr(); err != nil {
		t.Fatal(err)
	}
	wantEndWithInput(t, addr, "nats", addr)
}

// wantEndWithInput starts a command that listens at addr, and then closes its standard input.
func wantEndWithInput(t *testing.T, addr string, args ...string) {
	cmd := fixture.Self(args...)
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	server, err := proc.Start(args[0], cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Kill()

	isListening := func(context.Context) bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	}
	if err := server.Await(t.Context(), time.Minute, isListening); err != nil {
		t.Fatal(err)
	}

	input.Close()
	select {
	case <-server.Done():
		if !cmd.ProcessState.Success() {
			t.Errorf("%s has ended with %v: %s", args[0], cmd.ProcessState, server.Output())
		}
	case <-time.After(time.Minute):
		t.Errorf("%s still runs", args[0])
	}
}
