package config

import (
	"strings"

	"rescind/internal/base/userfile"
	"rescind/internal/wiring/settingtext"
)

// IgnoredVariables returns a warning for each variable that a byte-order mark hides; see settingtext.IgnoredVariables.
func IgnoredVariables(environ []string) []string { return settingtext.IgnoredVariables(environ) }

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
		key, known := keys[name]
		blank := text == "" || key != dataDirKey && userfile.Value(text) == ""
		switch {
		case known && blank:
			r.noteEmpty(key, name)
		case known:
			values[key] = value{text: text, source: name}
		case settingtext.IsMeantAsSetting(name, text):
			r.unknown(name, "environment", strings.ToLower(strings.TrimPrefix(name, settingtext.Prefix)), envName)
		}
	}
	return values
}
