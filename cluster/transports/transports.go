// Package transports connects a member to memberlist and NATS.
//
//	node, err := cluster.Open(ctx, cluster.Config{
//		Drivers: transports.Drivers(nil), Key: key, SQL: db, Gossip: &cluster.Gossip{},
//	})
//
// A member with a data directory or JetStream needs [rescind/cluster/drivers] instead.
package transports

import (
	"cmp"
	"strings"

	"github.com/nats-io/nats.go"

	"rescind/cluster"
	"rescind/gossip/transport"
	"rescind/internal/network/delivery"
	"rescind/internal/network/natsconn"
)

// Drivers starts a node with any transport, and with its list in memory or in a database.
//
// template may be nil. Otherwise the node copies that connection's servers, credentials, TLS settings and dialer, so
// Config.NATS can be an empty &cluster.NATS{}. The node opens a connection of its own, because it needs other buffers,
// pings and handlers. It never sends over template, and does not close it.
func Drivers(template *nats.Conn) cluster.Drivers {
	d := natsDriver{template: template}
	return cluster.Drivers{OpenMemberlist: openMemberlist, OpenNATS: d.openNATS, CheckNATS: d.checkNATS, NATSURL: d.url}
}

type natsDriver struct{ template *nats.Conn }

func openMemberlist(e delivery.Endpoint, o delivery.MemberlistOptions) (delivery.Memberlist, error) {
	memberlist, err := transport.NewMemberlist(transport.MemberlistConfig{
		Cluster: e.Cluster, Name: e.Name, Node: e.Node, Handler: e.Handler, OnChange: e.OnChange, Logger: e.Logger,
		Bind: o.Bind, Advertise: o.Advertise, Join: o.Join, Regional: o.Regional, MaxStreamBytes: o.MaxStreamBytes,
		Keys: o.Keys, SparseChecks: o.SparseChecks, WatchesMembers: o.WatchesMembers, JoinGrace: o.JoinGrace,
	})
	if err != nil {
		return nil, err
	}
	return memberlist, nil
}

func (d natsDriver) openNATS(e delivery.Endpoint, url string, c *cluster.NATS) (delivery.NATSClient, error) {
	client, err := transport.NewNATS(transport.NATSConfig{
		Cluster: e.Cluster, Name: e.Name, Node: e.Node, Handler: e.Handler, OnChange: e.OnChange, Logger: e.Logger,
		Group: e.NATSGroup, URL: url, Login: NATSLogin(c, d.template), MaxPending: c.MaxPending,
	})
	if err != nil {
		return nil, err
	}
	return client, nil
}

// url returns the servers of the template, or "" if there is no template.
func (d natsDriver) url() string {
	if d.template == nil {
		return ""
	}
	return cmp.Or(strings.Join(d.template.Opts.Servers, ","), d.template.Opts.Url, nats.DefaultURL)
}

func (d natsDriver) checkNATS(c *cluster.NATS) error { return NATSLogin(c, d.template).Check(c.URL) }

// NATSLogin returns how a node logs in to NATS. template may be nil.
func NATSLogin(c *cluster.NATS, template *nats.Conn) natsconn.Login {
	return natsconn.Login{
		CredsFile: c.CredsFile, NKeyFile: c.NKeyFile, TokenFile: c.TokenFile, User: c.User, PasswordFile: c.PasswordFile,
		CAFile: c.CAFile, CertFile: c.CertFile, KeyFile: c.KeyFile, TLS: c.TLS, Like: template,
	}
}
