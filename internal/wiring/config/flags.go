package config

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"rescind/internal/base/userfile"
	"rescind/internal/wiring/settingtext"
)

// flags reads --key value and --key=value, with one dash or two. The last of
// a repeated flag wins, except that lists add up. It does not use
// package flag, which stops at the first problem.
func (r *reading) flags(args []string) (values map[string]value, help bool) {
	values = map[string]value{}
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if !isFlag(arg) {
			shown := cmp.Or(settingtext.Repeatable(arg), userfile.Hidden)
			want := "use flags only, as in --http.addr 127.0.0.1:8080"
			if slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(arg)) {
				want = "name a settings file with --config " + shown
			}
			r.bad(shown, value{source: "argument"}, want)
			continue
		}
		key, text, joined := strings.Cut(strings.TrimPrefix(arg[1:], "-"), "=")
		if key == "h" || key == "help" {
			return nil, true
		}
		v := value{text: text, source: "--" + key}
		following := len(args) > 0 && !isFlag(args[0])
		if !joined && following {
			v.text, args = args[0], args[1:]
		}
		switch {
		case !r.knows(key) && key != configKey:
			r.unknown(v.source, "flag", key, func(k string) string { return "--" + k })
			continue
		case !joined && !following && key == "nats.embedded":
			v.text = "true" // it reads like a switch
		case !joined && !following:
			r.bad(key, v, "use a value after the flag")
			continue
		}
		if before, again := values[key]; again && r.known[key].elements != "" {
			v.text = before.text + "," + v.text
		}
		values[key] = v
	}
	return values, false
}

// isFlag distinguishes --log.level from a value such as -1 or "-".
func isFlag(arg string) bool {
	return len(arg) > 1 && arg[0] == '-' && (arg[1] < '0' || arg[1] > '9')
}

// WriteUsage writes the help of a command that takes every setting as a flag.
func WriteUsage(w io.Writer, command string) error {
	var b strings.Builder
	b.WriteString(`Usage: ` + command + ` [--config node.yaml] [--section.key value ...]

Every setting is a flag, an environment variable and a key in the YAML file,
nested as in
  http:
    addr: 127.0.0.1:8080
Flags override environment variables, which override the file. An empty
environment variable counts as unset, but an empty store.url needs a store.kind.
'rescind config print' shows the effective settings and the source of each.

  --config (RESCIND_CONFIG)
      settings file, YAML
`)
	for _, s := range Settings() {
		fmt.Fprintf(&b, "  --%s (%s", s.Key, s.Env)
		if s.Default != "" {
			fmt.Fprintf(&b, ", default %s", s.Default)
		}
		fmt.Fprintf(&b, ")\n      %s\n", s.Doc)
		for _, f := range s.Entry {
			fmt.Fprintf(&b, "        %s: %s\n", f.Name, f.Doc)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}
