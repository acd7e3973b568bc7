package config

// This file handles what editors, shells and env files add to values. A value that works as given keeps its bytes and
// gets a warning; a value that does not work as given is cleaned.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"rescind/internal/base/userfile"
	"rescind/internal/network/natsconn"
	"rescind/internal/wiring/settingtext"
)

const dataDirKey = "data.dir"

// namesFile reports whether the setting or field called name holds the paths of files.
func namesFile(name string) bool {
	return strings.HasSuffix(name, "-file") || strings.HasSuffix(name, "-files") || name == "tokens.issuers"
}

// located returns v with the path that the user means, if key takes a path. A relative path in the settings file
// falls back to that file's directory.
func located(key string, v value) value {
	// A data directory is never cleaned: an earlier start may have stored revocations under either name.
	if namesFile(key) || key == dataDirKey && userfile.Accident(v.text) == "" {
		v.text = userfile.Locate(v.text, directoryOf(v.file))
	}
	return v
}

// locateAll is located for a path, or a list of paths, in an entry in file.
func locateAll(n *yaml.Node, file string) {
	for _, path := range append([]*yaml.Node{n}, n.Content...) {
		path.Value = userfile.Locate(path.Value, directoryOf(file))
	}
}

func directoryOf(file string) string {
	if file == "" {
		return ""
	}
	return filepath.Dir(file)
}

// storeTolerantly stores v as given if that is valid, and otherwise without outer blanks and quotes.
func storeTolerantly(s setting, v value) error {
	return settingtext.Tolerantly(v.text, func(text string) error {
		v.text = text
		return s.store(v)
	})
}

// checkDataDir refuses to create a data directory whose name looks like an accident. The node would start without
// its revocations, and log everybody out.
func (r *reading) checkDataDir(c *Config) {
	if accident := dataDirAccident(c.Data.Dir); accident != "" && c.StoresOnDisk() && !userfile.Exists(c.Data.Dir) {
		r.refuse(dataDirKey, "the value has "+accident+", so the node would start on a new, "+
			"empty data directory; correct the value")
	}
}

// dataDirAccident is userfile.Accident for the data directory. It also finds what only a shell would have expanded or
// removed.
func dataDirAccident(dir string) string {
	switch accident := userfile.Accident(dir); {
	case accident != "":
		return accident
	case strings.HasPrefix(dir, "~"), strings.HasPrefix(dir, "$"):
		return "a " + dir[:1] + " that no shell has expanded"
	case strings.Contains(dir, " #"), strings.Contains(dir, "\t#"):
		return "a comment at its end"
	}
	return ""
}

// StoresOnDisk reports whether the node keeps its revocations in data.dir.
func (c *Config) StoresOnDisk() bool {
	return len(c.Follow.Parents) == 0 && !slices.Contains([]string{"jetstream", "memory", "sql"}, c.Store.Kind)
}

// Warnings returns one sentence for each value or secret that is used as given although it looks like an accident,
// and for each lenient default that applies unnoticed. Warnings reads the files again, and leaves their errors to the
// methods that return their content.
func (c *Config) Warnings() []string {
	again := *c
	again.read = readAgain
	return slices.Concat(again.warnings(), c.emptyWarnings)
}

func (r *reading) emptyWarnings() (warnings []string) {
	for _, key := range settingtext.Safeguards {
		if source, isEmpty := r.emptySources[key]; isEmpty && !r.given(key) {
			warnings = append(warnings, settingtext.EmptyWarning(key, source))
		}
	}
	return warnings
}

// readAgain reads only regular files, because reading a pipe would leave nothing for the node.
func readAgain(path string) ([]byte, error) {
	if !isRegular(path) {
		return nil, errors.ErrUnsupported
	}
	return readFile(path)
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func (c *Config) warnings() []string {
	clients, _ := c.Clients()
	receivers, _ := c.Receivers()
	warnings := slices.Concat(c.settingWarnings(),
		entryWarnings("tokens.issuers", c.Tokens.Issuers, issuerFields),
		entryWarnings("oauth.clients-file", clients, clientFields),
		entryWarnings("events.receivers-file", receivers, receiverFields))
	secret := func(key, used string) {
		if accident := userfile.Accident(used); accident != "" {
			warnings = append(warnings, fmt.Sprintf("%s: the secret has %s, and is used as given; correct the file "+
				"if that is an accident", key, accident))
		}
	}
	for k, i := range c.Tokens.Issuers {
		token, _ := c.PollToken(i)
		secret(fmt.Sprintf("tokens.issuers[%d].events-poll-token-file", k), token)
	}
	for k, r := range receivers {
		token, _ := c.PushToken(r.Name, r.TokenFile)
		secret(fmt.Sprintf("events.receivers-file[%d].token-file", k), token)
	}
	for _, f := range [][2]string{{"nats.token-file", c.NATS.TokenFile}, {"nats.password-file", c.NATS.PasswordFile}} {
		if isRegular(f[1]) {
			used, _ := natsconn.Secret(f[1])
			secret(f[0], used)
		}
	}
	return warnings
}

func (c *Config) settingWarnings() (warnings []string) {
	for _, s := range c.settings() {
		text, _ := s.show().(string)
		if list, ok := s.show().([]string); ok {
			text = strings.Join(list, ",")
		}
		accident, advice := userfile.Accident(text), "correct it"
		if s.Key == dataDirKey {
			accident = dataDirAccident(text)
			advice = "stop the node, rename the directory and correct the value"
		}
		if accident != "" {
			warnings = append(warnings, fmt.Sprintf("%s (%s) has %s, and is used as given; if that is an accident, %s",
				s.Key, c.sources[s.Key], accident, advice))
		}
	}
	return warnings
}

// entryWarnings finds values of entries that have an accident, and lists that were written as one value.
// Such a value is not split, because an audience may contain a comma or a space.
func entryWarnings[T any](key string, entries []T, fields []field[T]) (warnings []string) {
	for k := 0; k < len(entries) && len(warnings) < settingtext.MaxProblems; k++ {
		for _, f := range fields {
			var values []string
			switch at := f.at(&entries[k]).(type) {
			case *string:
				values = []string{*at}
			case *[]string:
				values = *at
				if separator := separatorIn(f.Name, values); separator != "" {
					warnings = append(warnings, fmt.Sprintf("%s[%d].%s is one value with %s; for several "+
						"values, write a list: [a, b]", key, k, f.Name, separator))
				}
			}
			i := slices.IndexFunc(values, func(value string) bool { return userfile.Accident(value) != "" })
			if i >= 0 && f.Name != "public-keys" {
				warnings = append(warnings, fmt.Sprintf("%s[%d].%s has %s, and is used as given; correct it if "+
					"that is an accident", key, k, f.Name, userfile.Accident(values[i])))
			}
		}
	}
	return warnings
}

// separatorIn names the separator in a list of one value that was probably meant as several, or returns "".
func separatorIn(field string, values []string) string {
	mayHaveSpaces := namesFile(field) || field == "require-claims" || field == "refuse-claims"
	switch {
	case len(values) != 1:
	case strings.Contains(values[0], ","):
		return "a comma"
	case len(strings.Fields(values[0])) > 1 && !mayHaveSpaces:
		return "a space"
	}
	return ""
}
