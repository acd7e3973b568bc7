package main

import (
	"strings"
	"testing"
)

func TestChoicesOfFlagsIgnoreCase(t *testing.T) {
	for line, want := range map[string]string{
		"revoke --scope Client_ID":        "client_id",
		"suspend --ack ALL":               "all",
		"check --require-type Refresh":    "refresh",
		"keys hash --for ADMIN":           "admin",
		"keys generate --algorithm eddsa": "EdDSA",
	} {
		command, args, err := commands().Find(strings.Fields(line))
		if err == nil {
			err = command.ParseFlags(args)
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got := command.Flag(strings.TrimPrefix(args[0], "--")).Value.String(); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
