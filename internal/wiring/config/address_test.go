package config

import (
	"errors"
	"net/netip"
	"testing"
)

func TestAnIPv6AddressWithAPortNeedsBrackets(t *testing.T) {
	isOwn := func(ip netip.Addr) bool {
		return ip == netip.MustParseAddr("fd00::5") || ip == netip.MustParseAddr("fd00::6:7946")
	}
	for text, want := range map[string]bool{
		"fd00::5:7946":                 true,
		"fd00::9:7946":                 true,
		"fd00::5:8000":                 true,
		"fd00::9:17946":                true,
		"fd00:1:2:3:4:5:6:7:7946":      true,
		"fd00::5":                      false,
		"fd00::6:7946":                 false, // This host's address happens to end in the port.
		"2001:db8::1:5":                false, // This may be a peer, or the address of a translator.
		"fd00:1:2:3:4:5:6:7946":        false,
		"[fd00::5]:7946":               false,
		"[fd00::5:7946]":               false,
		"10.0.0.7:7946":                false,
		"replica.example.invalid:7946": false,
	} {
		if got := lacksBrackets(text, isOwn); got != want {
			t.Errorf("lacksBrackets(%q) = %v, want %v", text, got, want)
		}
	}
}

func TestEveryGossipAddressAsksForBrackets(t *testing.T) {
	for name, parse := range map[string]func(string) (string, error){
		"advertise": advertised, "bind": gossipListen, "join": seed,
	} {
		if _, err := parse("fd00::5:7946"); !errors.Is(err, errBrackets) {
			t.Errorf("%s: got %v, want %v", name, err, errBrackets)
		}
	}
}
