package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"rescind/internal/base/defaults"
	"rescind/internal/base/userfile"
	"rescind/internal/network/seal"
	"rescind/internal/protocol/keys"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqllog"
)

// LoadKey reads the value for Config.Key from a file, such as the cluster.key that 'rescind keys generate' writes.
// Its errors never include the file's contents.
func LoadKey(path string) ([]byte, error) {
	text, err := userfile.ReadText(path, userfile.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("cluster: load the key: %w", err)
	}
	key, err := keys.FromFile([]byte(userfile.Value(string(text))))
	if err != nil {
		return nil, fmt.Errorf("cluster: load the key: %s does not hold one; %w", path, err)
	}
	return key, nil
}

// ring returns the configured cluster keys, or the publicly known default key if none is configured.
func (c Config) ring() keys.Ring { return keys.RingOf(c.Key) }

// keyCheck returns a fingerprint of the key with which the node hashes token identifiers into digests. That key is
// derived from the cluster's key and name. Stores and backups record the fingerprint, so that a node with another
// cluster key or name refuses to open them.
func (c Config) keyCheck() [16]byte { return keys.Check(keys.OfDigests(c.Key, c.Cluster)) }

// sealers returns one cipher for each key that the cluster has had, oldest first. Each cipher's key is derived from the
// cluster key and the label purpose, such as "backup", so different purposes never share a key.
func (c Config) sealers(purpose string) (all []durable.Sealer, err error) {
	for _, secret := range c.ring().Secrets {
		s, err := seal.NewSealer(keys.Derive(secret, purpose), c.Cluster)
		if err != nil {
			return nil, fmt.Errorf("prepare the encryption of the %s: %w", purpose, err)
		}
		all = append(all, s)
	}
	return all, nil
}

func (c Config) keyStatus() KeyStatus {
	r := c.ring()
	return KeyStatus{Change: len(r.Secrets) - 1, Step: r.Taken()}
}

// logKeyRotation logs this node's progress in rotating the cluster key.
func (c Config) logKeyRotation(log *slog.Logger) {
	if r := c.ring(); len(r.Accepted()) > 1 {
		log.Warn("a cluster key rotation is in progress; two keys are accepted", "next_step", r.Due())
	} else if r.Retired > 0 {
		log.Info("the cluster key has been changed", "retired_keys", r.Retired)
	}
}

// SetTransportKeys replaces Config.TransportKeys while the node is running. The node encrypts with the first key
// and decrypts with any of them.
//
// To rotate keys without losing messages, complete each of three steps on every node before you start the next:
// append the new key, move it to the front, and remove the old key.
//
// If SetTransportKeys returns an error, the node still accepts all of the previous keys, and may also accept some of
// the new ones.
func (n *Node) SetTransportKeys(keys [][]byte) error {
	if len(n.cfg.Key) == 0 {
		return errors.New("cluster: the node has no cluster key, so it has no transport keys to rotate")
	}
	if len(keys) == 0 {
		keys = n.cfg.ring().Accepted()
	}
	if err := CheckTransportKeys(n.cfg.Key, keys); err != nil {
		return err
	}
	if err := n.network.setKeys(keys); err != nil {
		return fmt.Errorf("cluster: set the transport keys: %w", err)
	}
	return nil
}

// CheckTransportKeys returns an error if the given keys are not valid as Config.TransportKeys. The parameter clusterKey
// is the cluster's Config.Key.
func CheckTransportKeys(clusterKey []byte, keys [][]byte) error {
	if slices.ContainsFunc(keys, Config{Key: clusterKey}.ring().IsRetired) {
		return errors.New("cluster: a transport key is a retired key of the cluster; rotate the transport keys first")
	}
	if len(keys) > seal.MaxKeys {
		return fmt.Errorf("cluster: there are %d transport keys; use at most %d", len(keys), seal.MaxKeys)
	}
	seen := map[string]bool{}
	for _, k := range keys {
		if len(k) != 32 {
			return fmt.Errorf("cluster: a transport key has %d bytes; use 32 random bytes", len(k))
		}
		if seen[string(k)] {
			return errors.New("cluster: a transport key is listed twice")
		}
		seen[string(k)] = true
	}
	return nil
}

// transportKeys returns the transport keys that the node uses at startup.
func (c Config) transportKeys() [][]byte {
	if len(c.TransportKeys) > 0 {
		return c.TransportKeys
	}
	return c.ring().Accepted()
}

func sealKeys(keys [][]byte) (derived [][32]byte) {
	for _, k := range keys {
		derived = append(derived, seal.DeriveKey(k, "seal"))
	}
	return derived
}

func memberlistKeys(keys [][]byte) (derived [][]byte) {
	for _, k := range keys {
		key := seal.DeriveKey(k, "memberlist")
		derived = append(derived, key[:])
	}
	return derived
}

// WithStoredKey returns c with the key that its database stores, if c has a database and no key. It waits while the
// database is unavailable, and creates the list if there is none; see sqllog.FetchKey.
func (c Config) WithStoredKey(ctx context.Context) (_ Config, err error) {
	if c.SQL == nil || len(c.Key) > 0 {
		return c, nil
	}
	log := cmp.Or(c.Logger, slog.Default()).With("component", "rescind")
	c.SQLSetup, err = sqllog.FetchKey(ctx, c.SQL, cmp.Or(c.Cluster, defaults.Cluster), c.SQLSetup.IsUnnamed, log)
	c.Key = c.SQLSetup.StoredKey
	return c, err
}
