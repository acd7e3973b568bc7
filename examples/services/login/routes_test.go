package main

import (
	"crypto/rand"
	"testing"
	"time"

	"rescind/examples/internal/logouttest"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/rescindtest"
)

func TestLoginHasABodyLimit(t *testing.T) {
	config := guard.Config{Secret: []byte(rand.Text() + rand.Text()), Lifetime: time.Hour}
	g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), config)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	s, err := sessions.New(t.Context(), g, sessions.Config{})
	if err != nil {
		t.Fatal(err)
	}
	logouttest.WantBodyLimit(t, app{guard: g, sessions: s, password: "hers"}.routes(), "/login")
}
