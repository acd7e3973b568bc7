package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"rescind/gossip/transport"
	"rescind/internal/netpolicy"
)

// alone reports whether the node is configured to have no peers.
func (c Config) alone() bool { return c.Gossip == nil && c.NATS == nil }

// first reports whether the node is told of no peer: it is alone, or waits to be
// joined.
func (c Config) first() bool { return c.NATS == nil && (c.Gossip == nil || len(c.Gossip.Join) == 0) }

// checkLoopback refuses to leave loopback without a key.
func (c Config) checkLoopback() error {
	if len(c.Key) > 0 {
		return nil
	}
	var addresses []string
	if c.Gossip != nil {
		addresses = append(addresses, c.Gossip.Bind, c.Gossip.Advertise)
		addresses = append(addresses, c.Gossip.Join...)
	}
	if c.Followers != nil {
		addresses = append(addresses, c.Followers.Listen)
	}
	if c.NATS != nil {
		if c.NATS.Embed != nil {
			addresses = append(addresses, c.NATS.Embed.Addr())
		}
		for u := range strings.SplitSeq(c.NATS.URL, ",") {
			addresses = append(addresses, hostOfURL(strings.TrimSpace(u)))
		}
	}
	for _, a := range addresses {
		if a != "" && !netpolicy.IsLoopback(strings.TrimPrefix(a, "dns+")) {
			return fmt.Errorf("cluster: without Config.Key only loopback addresses are allowed, and %s is not one; create "+
				"a key with 'rescind keys generate'", a)
		}
	}
	return nil
}

func hostOfURL(s string) string {
	if u, err := url.Parse(s); err == nil && u.Host != "" {
		return u.Host
	}
	return s
}

// startTransports opens the configured transports. On an error the caller closes
// those that were opened.
func (n *Node) startTransports() error {
	self := transport.Node(n.store.Identity().Origin)
	if g := n.cfg.Gossip; g != nil {
		cfg := transport.MemberlistConfig{
			Cluster: n.cfg.Cluster, Name: n.cfg.Name, Node: self,
			Bind: g.Bind, Advertise: g.Advertise, Join: g.Join, Regional: g.Regional, MaxStreamBytes: g.MaxStreamBytes,
			Handler: n.receive, OnChange: n.transportChanged, Logger: n.log,
		}
		if len(n.cfg.Key) > 0 {
			cfg.Keys = memberlistKeys(n.cfg.transportKeys())
		}
		m, err := transport.NewMemberlist(cfg)
		if err != nil {
			return fmt.Errorf("start gossip: %w", err)
		}
		n.gossip = m
		n.transports = append(n.transports, m)
	}
	if c := n.cfg.NATS; c != nil {
		return n.startNATS(self, *c)
	}
	return nil
}

// startEmbedded starts the NATS server in this process, if there is to be one.
func (n *Node) startEmbedded() error {
	if n.cfg.NATS == nil || n.cfg.NATS.Embed == nil {
		return nil
	}
	var storeDir string
	if n.cfg.OneTime != nil || n.cfg.SharedLog != nil {
		storeDir = filepath.Join(n.cfg.DataDir, "one-time") // the name that it had before there was a shared log
	}
	url, stop, err := n.cfg.NATS.Embed.Start(storeDir, len(n.cfg.Key) > 0, n.log)
	if err != nil {
		return fmt.Errorf("start the embedded NATS server: %w", err)
	}
	n.embeddedURL, n.stopEmbedded = url, stop
	return nil
}

// natsURL is where this node's clients of NATS connect to.
func (n *Node) natsURL() string { return cmp.Or(n.cfg.NATS.URL, n.embeddedURL) }

func (n *Node) startNATS(self transport.Node, c NATS) error {
	cfg := transport.NATSConfig{
		Cluster: n.cfg.Cluster, URL: n.natsURL(), Login: c.login(), Name: n.cfg.Name, Node: self,
		MaxPending: c.maxPending, Handler: n.receive, OnChange: n.transportChanged, Logger: n.log,
	}
	m, err := transport.NewNATS(cfg)
	if err != nil {
		return fmt.Errorf("start NATS: %w", err)
	}
	n.transports = append(n.transports, m)
	return n.openOneTime(cfg)
}

func (n *Node) closeTransports(ctx context.Context) error {
	var errs []error
	for _, c := range n.transports {
		if err := c.Close(ctx); err != nil {
			errs = append(errs, fmt.Errorf("close %s: %w", c.Name(), err))
		}
	}
	if n.onetime != nil {
		n.onetime.Close()
	}
	if n.stopEmbedded != nil {
		n.stopEmbedded()
	}
	return errors.Join(errs...)
}
