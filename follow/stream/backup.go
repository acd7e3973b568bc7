package stream

import "rescind/internal/protocol/keys"

// BackupKey returns the key that encrypts the backups of followers and relays. Members derive
// the same key from the cluster's secret. It does not open the backups of members.
func (k Keys) BackupKey() [32]byte { return keys.Derive(k.private().child[:], "follower backup") }
