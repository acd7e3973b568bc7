package transport

import (
	"encoding/binary"
	"errors"

	"rescind/internal/network/delivery"
)

// metadataVersion is the first byte of the metadata that memberlist spreads for each member:
//
//	version 1 | node 8, big-endian | name
const metadataVersion = 1

func appendMetadata(b []byte, node delivery.Node, name string) []byte {
	b = append(b, metadataVersion)
	b = binary.BigEndian.AppendUint64(b, uint64(node))
	return append(b, name...)
}

var errMetadata = errors.New("member with metadata unknown to this version")

// parseMetadata decodes a member's metadata, and fails for an unknown version. Send cannot address such a member,
// but the member still receives broadcasts, so that a rolling upgrade does not partition the cluster.
func parseMetadata(b []byte) (delivery.Node, string, error) {
	if len(b) < 9 || b[0] != metadataVersion || len(b)-9 > maxName {
		return 0, "", errMetadata
	}
	return delivery.Node(binary.BigEndian.Uint64(b[1:])), string(b[9:]), nil
}
