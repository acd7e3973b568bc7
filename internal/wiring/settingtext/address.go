package settingtext

import (
	"net"
	"strconv"
	"strings"

	"rescind/internal/base/userfile"
)

// AddressMistake names a common mistake in a TCP address, which should be host:port or :port. It returns "" if it finds
// none, which does not prove that the address is valid. The result repeats nothing of the address.
func AddressMistake(address string) string {
	_, port, err := net.SplitHostPort(address)
	switch {
	case userfile.HasAssignment([]byte(address)):
		return "the value begins with a variable's name, so remove everything up to the ="
	case strings.Contains(address, "://"):
		return "this is a URL, so remove its scheme and any path"
	case isNumber(address):
		return "this is only a port, and the colon is missing"
	case strings.ContainsAny(address, " ;"):
		return "an address has no blank, semicolon or comment"
	case address != "" && !strings.Contains(address, ":"):
		return "the port is missing"
	case err != nil:
		return ""
	case isNumber(port):
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return "a port is at most 65535"
		}
	case !isServiceName(port):
		return "the port is not a number"
	}
	return ""
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

// isServiceName reports whether this machine knows a port by that name, such as https.
func isServiceName(port string) bool {
	number, err := net.LookupPort("tcp", port)
	return err == nil && number != 0
}
