package transport

import "fmt"

func subjectAll(cluster string) string { return "rescind." + subjectToken(cluster) + ".all" }

func subjectNode(cluster string, node Node) string {
	return "rescind." + subjectToken(cluster) + ".node." + node.String()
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
