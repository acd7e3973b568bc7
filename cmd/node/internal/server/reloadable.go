package server

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"rescind/cluster"
	"rescind/internal/wiring/config"
)

// reloadables returns the parts of s that follow changed settings, in the order in which they commit. The verifier
// must know an issuer before the API uses it, and both must know it before a poller fetches its events.
func (s *Service) reloadables(level *slog.LevelVar) []reloadable {
	return []reloadable{
		{"issuers", issuerFiles, s.prepareIssuers},
		{"admins and clients", apiFiles, s.prepareAPI},
		{"event polls", noFiles, func(c *config.Config) (func(), error) { return s.pollers.prepare(c, s.api, s.log) }},
		{"name and keys of events", transmitterFiles, s.prepareTransmitter},
		{"transport keys", transportFiles, s.prepareTransport},
		{"certificate", certificateFiles, s.prepareCertificate},
		{"policy", noFiles, s.preparePolicy},
		{"members", noFiles, s.prepareMembers},
		{"log level", noFiles, func(c *config.Config) (func(), error) { return func() { level.Set(c.Log.Level) }, nil }},
	}
}

func noFiles(*config.Config) []string { return nil }

// noChange is the commit of a part that has nothing to apply.
func noChange() {}

// issuerFiles returns the key files of the issuers. The verifier itself refreshes keys that come from a URL.
func issuerFiles(c *config.Config) (files []string) {
	for _, i := range c.Tokens.Issuers {
		files = append(files, i.JWKSFile, i.HS256SecretFile, i.DecryptionKeysFile)
		files = append(files, i.HS256MoreSecretFiles...)
	}
	return append(files, c.Issuer.EncryptionKeyFile)
}

func (s *Service) prepareIssuers(c *config.Config) (func(), error) {
	trusted, err := TrustedIssuers(c)
	if err != nil {
		return nil, err
	}
	encryption, err := encryptionKeys(c)
	if err != nil {
		return nil, err
	}

	s.verifier.NameKeeper().Declare(c.Tokens.ChangeUntil)
	var commit func()
	if s.issuer == nil {
		commit, err = s.verifier.PrepareIssuers(trusted)
	} else {
		commit, err = s.issuer.prepare(s.verifier, trusted, encryption)
	}
	if err != nil {
		return nil, err
	}
	return func() {
		commit()
		s.recordSettings(context.Background(), c)
	}, nil
}

func apiFiles(c *config.Config) []string {
	return []string{
		c.Admin.TokenFile, c.Admin.TokensFile, c.Admin.ClientCAFile, c.Admin.ClientCRLFile,
		c.OAuth.ClientsFile, c.OAuth.KeyFile,
	}
}

func (s *Service) prepareAPI(c *config.Config) (func(), error) {
	api, err := APIConfig(c)
	if err != nil {
		return nil, err
	}
	if s.issuer != nil {
		s.issuer.addTo(&api)
	}
	commit, err := s.api.Prepare(api)
	if err != nil {
		return nil, err
	}
	return func() {
		commit()
		s.limits.trustProxies(c.HTTP.TrustedProxies)
		s.hosts.Update(c)
		s.expiry.update(c)
	}, nil
}

func transmitterFiles(c *config.Config) []string { return []string{c.OAuth.KeyFile} }

func (s *Service) prepareTransmitter(c *config.Config) (func(), error) {
	if s.transmitter == nil {
		return noChange, nil
	}
	return s.transmitter.prepare(c)
}

func transportFiles(c *config.Config) []string { return []string{c.Cluster.TransportKeysFile} }

// prepareTransport reads the transport keys. An empty file is an error, because the node would otherwise fall back to
// the cluster key.
func (s *Service) prepareTransport(c *config.Config) (func(), error) {
	keys, err := c.TransportKeys()
	if err == nil && keys != nil {
		key, readErr := c.ClusterKey()
		err = errors.Join(readErr, cluster.CheckTransportKeys(key, keys))
	}
	if err != nil || !c.HasClusterKey() {
		return noChange, err
	}
	return func() {
		if err := s.node.SetTransportKeys(keys); err != nil {
			s.log.Error("cannot apply the new transport keys", "error", err)
		}
	}, nil
}

func certificateFiles(c *config.Config) []string { return []string{c.HTTP.CertFile, c.HTTP.KeyFile} }

// prepareCertificate reads the server's certificate. Turning TLS on or off needs a restart.
func (s *Service) prepareCertificate(c *config.Config) (func(), error) {
	if s.cert == nil || c.HTTP.CertFile == "" || c.HTTP.KeyFile == "" {
		return noChange, nil
	}
	pair, err := readCertificate(c.HTTP.CertFile, c.HTTP.KeyFile)
	if err != nil {
		return nil, err
	}
	return func() {
		s.cert.replace(pair)
		s.expiry.update(c)
	}, nil
}

func (s *Service) preparePolicy(c *config.Config) (func(), error) {
	budget, err := budgetOf(c)
	if err != nil {
		return nil, err
	}
	inEffect := *c
	inEffect.Issuer.URL = s.reloader.started.Issuer.URL // Only a restart starts or stops the node's own issuer.
	policy := inEffect.Policy(budget.capacity())
	if err := policy.Validate(); err != nil {
		return nil, err
	}
	return func() {
		budget.applyToRuntime()
		if err := s.node.SetPolicy(policy); err != nil {
			s.log.Error("cannot apply the new policy settings", "error", err)
		}
	}, nil
}

// prepareMembers passes a changed cluster.members to the node. A list that appears or disappears needs a restart, which
// the reloader reports.
func (s *Service) prepareMembers(c *config.Config) (func(), error) {
	names := c.Cluster.Members
	member, isMember := s.node.(*cluster.Node)
	keepsList := len(s.reloader.started.Cluster.Members) > 0 && len(names) > 0
	if !isMember || !keepsList || slices.Equal(names, s.reloader.config().Cluster.Members) {
		return noChange, nil
	}
	return func() {
		if err := member.SetMembers(context.Background(), names); err != nil {
			s.log.Error("cannot apply the new cluster.members; restart the node", "error", err)
		}
	}, nil
}
