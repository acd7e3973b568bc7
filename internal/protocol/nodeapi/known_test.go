package nodeapi_test

import (
	"testing"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

type answering rescind.Verdict

func (a answering) Check(rescind.Token) rescind.Verdict { return rescind.Verdict(a) }

type ownNode struct {
	answering
	nodeapi.KnownTokens
}

type refusingWrapper struct{ *ownNode }

func (refusingWrapper) Check(rescind.Token) rescind.Verdict { return rescind.Revoked }

func TestKnownTokensBypassNoWrapper(t *testing.T) {
	remembering := func(rescind.Token) nodeapi.Checker { return answering(rescind.Valid) }
	own := &ownNode{answering: answering(rescind.Unknown), KnownTokens: nodeapi.NewKnownTokens(remembering)}
	for name, c := range map[string]struct {
		node nodeapi.Checker
		want rescind.Verdict
	}{
		"the node itself":        {own, rescind.Valid},
		"a wrapper":              {refusingWrapper{own}, rescind.Revoked},
		"a pointer to a wrapper": {&refusingWrapper{own}, rescind.Revoked},
		"a foreign checker":      {answering(rescind.Stale), rescind.Stale},
	} {
		if got := nodeapi.CheckerFor(c.node)(rescind.Token{}).Check(rescind.Token{}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
