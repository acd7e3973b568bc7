package gossiptest

import (
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

func (s *Sim) write(n *node) {
	batch := make([]rescind.Record, 1+s.rng.IntN(3))
	for i := range batch {
		s.next++
		batch[i] = rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, s.rng.Uint64(), s.next<<36).OfIssuer(uint32(s.next % issuers)),
			IssuedBefore: rescind.Ever,
			ExpiresAt:    s.expiry(),
		}
		// Sometimes revoke an earlier token again, with a new expiry.
		if again := s.rng.IntN(len(s.acked) + 1); s.rng.IntN(8) == 0 && again < len(s.acked) {
			if earlier := s.acked[again].record; !recordfmt.IsDecision(earlier) {
				batch[i].Digest = earlier.Digest
			}
		}
		if s.opt.Suspend && s.next%decideEvery == 1 {
			batch[i] = s.decide(n)
		}
		if s.opt.Withdraw && s.next%withdrawEvery == 0 {
			batch[i] = s.withdrawal(uint32(s.next / withdrawEvery % issuers))
		}
		batch[i], _ = n.set.Merge(batch[i])
		s.written[batch[i].Digest] = batch[i].Join(s.written[batch[i].Digest])
		n.own = append(n.own, batch[i])
	}
	last := n.core.Propose(batch)
	s.touched(n)
	s.note("n%d revokes its numbers up to %d, the last with digest %v", n.index, last, batch[len(batch)-1].Digest)
}

// One in every withdrawEvery records withdraws an issuer. The constant issuers is the number of issuers that the
// records are spread over.
const (
	withdrawEvery = 64
	issuers       = 5
)

// withdrawal returns a record that withdraws an issuer, which replaces all other records of that issuer.
func (s *Sim) withdrawal(issuer uint32) rescind.Record {
	return rescind.Record{
		Digest:       withdrawn(issuer),
		IssuedBefore: rescind.Ever,
		ExpiresAt:    s.trueTime().Add(2*recordfmt.BucketWidth + time.Hour),
	}
}

func withdrawn(issuer uint32) rescind.Digest {
	return recordfmt.MakeDigest(rescind.ScopeIss, uint64(issuer+1)*0x9e3779b97f4a7c15, 0).OfIssuer(issuer)
}

// expiry returns a random expiry time. One record in ten expires during the run, to check that nodes keep it long
// enough. The others outlive the run, so anti-entropy always compares them.
func (s *Sim) expiry() rescind.Millis {
	if s.rng.IntN(10) == 0 && !s.lasting {
		return s.trueTime().Add(s.upTo(8*time.Second) - required)
	}
	return s.trueTime().Add(2*recordfmt.BucketWidth + s.upTo(time.Hour))
}

// required is how long a record must be kept after its expiry, for a verifier with the largest leeway.
const required = rescind.MaxLeeway
