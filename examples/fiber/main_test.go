package main

import (
	"testing"

	"github.com/gofiber/fiber/v3"

	"rescind/examples/internal/logouttest"
	"rescind/token"
)

var example = logouttest.Example{
	Config:      guardConfig,
	NewServer:   newServer,
	Unavailable: `^Service Unavailable$`,
}

func TestLogout(t *testing.T) { logouttest.Run(t, example) }

// The table in docs/library/web-frameworks.md has this expression.
func _(c fiber.Ctx) (*token.Verified, bool) { return token.FromContext(c.Context()) }
