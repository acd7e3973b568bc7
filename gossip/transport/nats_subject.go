package transport

import (
	"fmt"

	"rescind/internal/network/delivery"
)

func subjectAll(cluster string) string { return "rescind." + subjectToken(cluster) + ".all" }

func subjectNode(cluster string, node delivery.Node) string {
	return "rescind." + subjectToken(cluster) + ".node." + node.String()
}

// subjectInGroup returns a subject of a group. It matches the wildcard that permits the subjects of all nodes.
func subjectInGroup(cluster, group, name string) string {
	return "rescind." + subjectToken(cluster) + ".node." + subjectToken(group) + "-" + name
}

// broadcastSubject returns the subject on which all peers of this node listen.
func (c *NATSConfig) broadcastSubject() string {
	if c.Group == "" {
		return subjectAll(c.Cluster)
	}
	return subjectInGroup(c.Cluster, c.Group, "all")
}

// subjectOf returns the subject on which only the given node listens.
func (c *NATSConfig) subjectOf(node delivery.Node) string {
	if c.Group == "" {
		return subjectNode(c.Cluster, node)
	}
	return subjectInGroup(c.Cluster, c.Group, node.String())
}

// grants is like grantsOf, for a node that may be in a group.
func (c *NATSConfig) grants() string {
	if c.Group == "" {
		return grantsOf(c.Cluster, c.Node)
	}
	return fmt.Sprintf("publish: [%[1]q], subscribe: [%[1]q]", "rescind."+subjectToken(c.Cluster)+".node.*")
}

// subjectToken escapes a cluster's name for use as one token of a NATS subject. It keeps letters, digits, "-" and
// "_", and replaces every other byte with "=" and two hexadecimal digits. The token thus contains no separator or
// wildcard, and different names have different tokens.
func subjectToken(name string) string {
	token := make([]byte, 0, len(name))
	for _, c := range []byte(name) {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_':
			token = append(token, c)
		default:
			token = fmt.Appendf(token, "=%02x", c)
		}
	}
	return string(token)
}
