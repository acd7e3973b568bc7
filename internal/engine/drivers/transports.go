package drivers

import (
	"rescind/gossip/transport"
	"rescind/internal/engine"
	"rescind/internal/network/natsconn"
)

func openMemberlist(e engine.Endpoint, o engine.MemberlistOptions) (engine.Memberlist, error) {
	memberlist, err := transport.NewMemberlist(transport.MemberlistConfig{
		Cluster: e.Cluster, Name: e.Name, Node: e.Node, Handler: e.Handler, OnChange: e.OnChange, Logger: e.Logger,
		Bind: o.Bind, Advertise: o.Advertise, Join: o.Join, Regional: o.Regional, MaxStreamBytes: o.MaxStreamBytes,
		Keys: o.Keys, SparseChecks: o.SparseChecks, JoinGrace: o.JoinGrace,
	})
	if err != nil {
		return nil, err
	}
	return memberlist, nil
}

func (d natsDriver) openNATS(e engine.Endpoint, url string, c *engine.NATS) (engine.NATSClient, error) {
	client, err := transport.NewNATS(transport.NATSConfig{
		Cluster: e.Cluster, Name: e.Name, Node: e.Node, Handler: e.Handler, OnChange: e.OnChange, Logger: e.Logger,
		URL: url, Login: d.loginOf(c), MaxPending: c.MaxPending,
	})
	if err != nil {
		return nil, err
	}
	return client, nil
}

func (d natsDriver) checkNATS(c *engine.NATS) error { return d.loginOf(c).Check(c.URL) }

func (d natsDriver) loginOf(c *engine.NATS) natsconn.Login {
	return natsconn.Login{
		CredsFile: c.CredsFile, NKeyFile: c.NKeyFile, TokenFile: c.TokenFile, User: c.User, PasswordFile: c.PasswordFile,
		CAFile: c.CAFile, CertFile: c.CertFile, KeyFile: c.KeyFile, TLS: c.TLS, Like: d.template,
	}
}
