package replica

import (
	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/nodeapi"
)

// CheckerFor returns a checker that answers as [Replica.Check] does for any token, and faster for t. It retains the
// strings of t.
func (r *Replica) CheckerFor(t rescind.Token) nodeapi.Checker {
	return &knownToken{replica: r, hashes: r.set.Hashes(&t)}
}

type knownToken struct {
	replica *Replica
	hashes  filter.Hashes
}

func (k *knownToken) Check(t rescind.Token) rescind.Verdict { return k.replica.check(&t, &k.hashes) }
