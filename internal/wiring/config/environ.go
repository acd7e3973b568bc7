package config

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"rescind/internal/userfile"
)

// injected matches what Kubernetes sets in every container for each Service of
// the namespace whose name is rescind or begins with rescind-.
var injected = regexp.MustCompile(
	`^RESCIND_([A-Z0-9_]+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_[A-Z]+)?)$`)

// injectedPort matches one more.
var injectedPort = regexp.MustCompile(`^RESCIND_([A-Z0-9_]+_)?PORT$`)

// linked matches the name and the variables of a container that Docker has linked under the alias rescind. The
// variables for its ports are those of Kubernetes.
var linked = regexp.MustCompile(`^RESCIND_([A-Z0-9_]+_)?(NAME=/[^/]+/[^/]+$|ENV_[^=]+=)`)

// byKubernetes reports whether Kubernetes may have set a variable. Its values
// are checked too, because RESCIND_HTTP_PORT=80 and RESCIND_SERVICE_HOST=db are
// somebody's mistakes.
func byKubernetes(name, text string) bool {
	switch {
	case strings.HasSuffix(name, "SERVICE_HOST"):
		_, err := netip.ParseAddr(text)
		return err == nil && injected.MatchString(name)
	case strings.Contains(name, "SERVICE_PORT"):
		_, err := strconv.ParseUint(text, 10, 16)
		return err == nil && injected.MatchString(name)
	default:
		return injected.MatchString(name) || injectedPort.MatchString(name) && strings.Contains(text, "://")
	}
}

// ofOtherPrograms are the variables of the client commands and of programs that embed a follower. One shell or
// container often has them beside the settings of a node.
var ofOtherPrograms = []string{"RESCIND_CLIENT_CERT_FILE", "RESCIND_CLIENT_KEY_FILE", "RESCIND_FOLLOWER_KEY"}

// IgnoredVariables returns a warning for each variable that would be a setting without the byte-order mark of the
// env file that it came from. Applying it could move a working node to another data directory.
func IgnoredVariables(environ []string) (warnings []string) {
	for _, pair := range environ {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "\uFEFF"+envPrefix) {
			warnings = append(warnings, userfile.Value(name)+" is ignored, because its name starts with a "+
				"byte-order mark; save the env file without one")
		}
	}
	return warnings
}

// environ reads the variables that begin with RESCIND_. An empty one counts as
// not set, but its name is checked.
func (r *reading) environ(environ []string) map[string]value {
	keys := map[string]string{envName(configKey): configKey, KeyVariable: keyName}
	for _, s := range r.settings {
		keys[s.Env] = s.Key
	}
	values := map[string]value{}
	for _, pair := range environ {
		name, text, _ := strings.Cut(pair, "=")
		rest, ours := strings.CutPrefix(name, envPrefix)
		key, known := keys[name]
		blank := text == "" || key != dataDirKey && userfile.Value(text) == ""
		switch {
		case !ours || slices.Contains(ofOtherPrograms, name):
		case known && blank:
			r.noteEmpty(key, name)
		case known:
			values[key] = value{text: text, source: name}
		case !byKubernetes(name, text) && !linked.MatchString(pair):
			r.unknown(name, "environment", strings.ToLower(rest), envName)
		}
	}
	return values
}
