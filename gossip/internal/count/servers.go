package count

import (
	"maps"
	"slices"
	"time"

	"rescind/internal/protocol/survey"
)

// Without gossip, a peer that has stopped looks like one that runs behind a split of NATS. A single server cannot
// split, so there an absent peer is gone. With several servers, an absent peer stays a member even if it has shared
// this replica's server, because it may have moved to another one.
//
// The crash of the older of two replicas would then stop the other. So the oldest member's server decides a tie: the
// replicas that are connected to that server count the absent half as gone. Both halves try to connect to it. If both
// succeed, they reach each other there.

// announcedWithin is how long after a restart of NATS a peer's heartbeats may still name the former server.
const announcedWithin = time.Second

// servers remembers the NATS servers that this replica has used.
type servers struct {
	current     survey.NATSServer
	connectedAt time.Duration           // When current last changed.
	announcedAt time.Duration           // When the server that this replica announces last changed.
	former      map[uint32]formerServer // The servers that this replica has left lately, or that a replica announces.
}

type formerServer struct {
	survey.NATSServer
	leftAt time.Duration
}

// trackServer notes a change of this replica's NATS server, and decides which server it announces. Both sides of a tie
// must agree on that server, so the announcement changes only while all members are known to receive it.
func (c *Count) trackServer(in *Input) {
	s := &c.servers
	if in.NATSServer.ID != s.current.ID {
		s.former[s.current.ID] = formerServer{NATSServer: s.current, leftAt: in.Now}
		s.connectedAt = in.Now
	}
	s.current = in.NATSServer
	maps.DeleteFunc(s.former, func(id uint32, f formerServer) bool {
		announcesIt := func(p Peer) bool { return p.NATSServer == id }
		return in.Now-f.leftAt > survey.Patience && !announcesIt(c.self) && !slices.ContainsFunc(in.Peers, announcesIt)
	})

	if c.self.NATSServer == s.current.ID {
		return
	}
	isOutOfContact := func(p Peer) bool { return c.HasSeat(p.Origin) && p.EchoedAt < s.connectedAt }
	if c.self.Since == 0 || s.isSingle(in) || !slices.ContainsFunc(in.Peers, isOutOfContact) {
		c.self.NATSServer, s.announcedAt = s.current.ID, in.Now
	}
}

// isSingle reports whether neither the server nor a peer shows that NATS has a second server.
func (s *servers) isSingle(in *Input) bool { return s.current.IsAlone && !s.knowsAnother(in) }

// knowsAnother reports whether this replica knows a second server, or a peer uses one.
func (s *servers) knowsAnother(in *Input) bool {
	usesAnother := func(p Peer) bool { return p.Met && p.NATSServer != 0 && !s.isUsedBy(&p) }
	return s.current.HasOthers || slices.ContainsFunc(in.Peers, usesAnother)
}

// isUsedBy reports whether p has last used this replica's server, perhaps before that server restarted. If p kept using
// a former server after this replica left it, that server is a second one, and not this one before a restart.
func (s *servers) isUsedBy(p *Peer) bool {
	if p.NATSServer == s.current.ID {
		return true
	}
	former := s.former[p.NATSServer]
	return former.IsAlone && p.SeenAt <= former.leftAt+announcedWithin
}

// mayBeBehindSplit reports whether the absent peer p may run at a server that is cut off from this replica's server.
// A cluster may have only one server, so a cluster's name matters only if the server's ID has changed.
func (c *Count) mayBeBehindSplit(in *Input, p *Peer) bool {
	s := &c.servers
	isSameServer := p.NATSServer == s.current.ID || s.current.IsAlone && s.isUsedBy(p)
	sharesOnlyServer := isSameServer && !s.knowsAnother(in) && c.hasSurveyedServer()
	return !p.Met || p.Counted && !sharesOnlyServer
}

// hasSurveyedServer reports whether the latest survey concerns the present server.
func (c *Count) hasSurveyedServer() bool { return c.survey.At >= c.servers.connectedAt }

// tieServer returns the NATS server that decides the tie s. Its ID is 0 if the oldest member's side wins instead.
func (c *Count) tieServer(in *Input, s side) survey.NATSServer {
	lacksAddress := func(p *Peer) bool { return c.survey.Addresses[p.Origin] == "" }
	if !c.survey.HasNATS || !in.RejectStale || !slices.ContainsFunc(s.missing, lacksAddress) {
		return survey.NATSServer{}
	}
	id := s.oldest().NATSServer
	return survey.NATSServer{ID: id, Name: c.servers.former[id].Name}
}

// decideAtServer reports whether this replica wins the tie s, which the given server decides. If it does, the absent
// members are gone. If it is at another server, it asks to move.
func (c *Count) decideAtServer(in *Input, s side, server survey.NATSServer, d *Decisions) (wins bool) {
	if !c.servers.current.Is(server) {
		if !c.servers.current.IsAlone {
			d.WantedServer = server
		}
		return false
	}

	isRunning := func(p *Peer) bool { return p.Reached }
	mayExpectAnother := func(p *Peer) bool { return p.EchoedAt < c.servers.announcedAt }
	switch {
	case !c.hasSurveyedServer(), !c.survey.NATSWorks(), in.NATSDown:
		return false
	case slices.ContainsFunc(s.missing, isRunning): // It may be at this server too.
		return slices.Contains(s.reached, s.oldest())
	case s.oldest() == &c.self && slices.ContainsFunc(s.missing, mayExpectAnother):
		return false
	}
	for _, p := range s.missing {
		d.Gone = append(d.Gone, p.Origin)
	}
	return true
}
