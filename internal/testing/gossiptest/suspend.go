package gossiptest

import (
	"fmt"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/recordfmt"
)

// With Options.Suspend, one of every decideEvery records suspends or reinstates a subject. There are few subjects,
// so that decisions about the same subject are often concurrent.
const decideEvery = 16

var subjects = [...]string{"alice", "bob", "carol"}

func subjectKey(i int) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeSub, Issuer: "https://issuer.example", ID: subjects[i]}
}

// refused records, for each test subject, which tokens a node has rejected since it last started.
type refused struct {
	set  *filter.Set                   // the node's set; a new set means a restart, which resets upTo
	upTo [len(subjects)]rescind.Millis // Tokens issued up to this time must stay rejected.
}

// decide returns the record of a random suspension or reinstatement at n. A real node refuses such requests while its
// clock has jumped, so the record's timestamp ignores any current jump of n's clock.
func (s *Sim) decide(n *node) rescind.Record {
	skew := n.skew
	if n.rightAt != 0 {
		skew = n.right
	}
	now := s.trueTime().Add(skew)
	subject := n.set.Digest(subjectKey(s.rng.IntN(len(subjects))))
	request := recordfmt.Decision{Subject: subject, Kind: recordfmt.Suspend, Stamp: now}
	switch s.rng.IntN(4) {
	case 0:
		request.End = now + recordfmt.MaxDecisionSpan
	case 1:
		request.End = now.Add(s.upTo(3 * time.Second))
	default:
		request.Kind, request.End = recordfmt.Lift, now
	}
	held := n.set.Decision(subject)
	d := held.Next(request.After(held.Stamp), now)
	s.decided = append(s.decided, d)
	return d.Record()
}

// checkRefused verifies that once n has rejected a subject's token, it never accepts that token again. There is one
// exception. A suspension or reinstatement may not have reached n yet, and may still change the verdict on tokens that
// were issued after that decision.
func (s *Sim) checkRefused(n *node) error {
	if n.refused.set != n.set {
		n.refused = refused{set: n.set}
	}
	for i := range subjects {
		key := subjectKey(i)
		upTo := &n.refused.upTo[i]
		if *upTo != 0 && !n.set.Revoked(&rescind.Token{Issuer: key.Issuer, Subject: key.ID, IssuedAt: *upTo}) {
			return fmt.Errorf("at %v: n%d accepts a token of %s, issued at %d, that it has refused",
				s.now, n.index, key.ID, *upTo)
		}
		subject := n.set.Digest(key)
		sure := min(n.set.Decision(subject).End, s.trueTime().Add(-s.opt.Skew))
		for _, d := range s.decided {
			if d.Subject == subject && d.Stamp < sure && !n.refuses(d.Record()) {
				sure = d.Stamp
			}
		}
		*upTo = max(*upTo, sure)
	}
	return nil
}

// checkLatestWins verifies that n enforces the latest suspension or reinstatement of each subject, ignoring those that
// were lost in a crash. The cluster must have converged.
func (s *Sim) checkLatestWins(n *node) error {
	for i := range subjects {
		key := subjectKey(i)
		subject := n.set.Digest(key)
		var latest recordfmt.Decision
		for _, d := range s.decided {
			later := d.Record().IssuedBefore > latest.Record().IssuedBefore
			if d.Subject == subject && later && s.nodes[0].refuses(d.Record()) {
				latest = d
			}
		}
		next := rescind.Token{Issuer: key.Issuer, Subject: key.ID, IssuedAt: latest.End + 1}
		if n.set.Revoked(&next) {
			return fmt.Errorf("n%d refuses %s beyond the end of the latest decision, %+v", n.index, key.ID, latest)
		}
		if next.IssuedAt--; latest.Kind == recordfmt.Suspend && !n.set.Revoked(&next) {
			return fmt.Errorf("n%d does not enforce the latest decision about %s, %+v", n.index, key.ID, latest)
		}
	}
	return nil
}
