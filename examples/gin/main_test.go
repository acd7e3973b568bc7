package main

import (
	"testing"

	"rescind/examples/internal/logouttest"
)

func TestLogout(t *testing.T) { logouttest.Run(t, newApp) }
