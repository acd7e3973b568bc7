package settingtext

import (
	_ "embed"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"rescind/internal/base/userfile"
)

// Prefix starts the name of every variable that holds a setting.
const Prefix = "RESCIND_"

// ConfigKey names the settings file, as --config and RESCIND_CONFIG. It is not a setting, because one file cannot name
// another.
const ConfigKey = "config"

// keyList has the key of every setting, one on each line. Package config declares the settings, and its tests write the
// file when they run with -update-reference.
//
//go:embed keys.txt
var keyList string

var toUnderscores = strings.NewReplacer(".", "_", "-", "_")

// Variable returns the environment variable of key.
func Variable(key string) string { return Prefix + strings.ToUpper(toUnderscores.Replace(key)) }

// Variables returns the names of all environment variables that hold settings.
func Variables() []string {
	names := []string{Variable(ConfigKey), KeyVariable}
	for key := range strings.FieldsSeq(keyList) {
		names = append(names, Variable(key))
	}
	return names
}

// word matches one word, which may be the key of a setting, a host name or a path.
var word = regexp.MustCompile(`[\w./-]*\w`)

// InVariables returns text with the key of each setting replaced by its environment variable.
func InVariables(text string) string {
	keys := strings.Fields(keyList)
	return word.ReplaceAllStringFunc(text, func(w string) string {
		if slices.Contains(keys, w) {
			return Variable(w)
		}
		return w
	})
}

// IsMeantAsSetting reports whether a variable starts with Prefix, and was set neither for another program nor by the
// platform.
func IsMeantAsSetting(name, text string) bool {
	isForOthers := slices.Contains(ofOtherPrograms, name)
	isFromPlatform := byKubernetes(name, text) || linked.MatchString(name+"="+text)
	return strings.HasPrefix(name, Prefix) && !isForOthers && !isFromPlatform
}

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
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "\uFEFF"+Prefix) {
			warnings = append(warnings, userfile.Value(name)+" is ignored, because its name starts with a "+
				"byte-order mark; save the env file without one")
		}
	}
	return warnings
}
