package config

import (
	"cmp"
	"strings"

	"rescind/internal/wiring/settingtext"
)

// usualNames maps the flags of other programs to the settings that do the same here.
var usualNames = map[string]string{
	"v": "log.level", "verbose": "log.level", "debug": "log.level", "c": configKey, "f": configKey,
	"p": "http.addr", "port": "http.addr",
}

// unknown reports a name that is not a setting. key is the name as a key, and
// spell writes a key as it should have been written at that place. The value
// is left out: RESCIND_ADMIN_TOKEN may well hold a token.
func (r *reading) unknown(given, source, key string, spell func(string) string) {
	candidates := []string{configKey}
	for _, s := range r.settings {
		candidates = append(candidates, s.Key)
	}
	if spell(keyName) == KeyVariable {
		candidates = append(candidates, keyName)
	}
	want := "there is no such setting; `rescind serve --help` lists them all"
	if key == keyName {
		want = "the key is never a flag or a line of the settings file; use " + spell("cluster.key-file") + " or " +
			KeyVariable
	} else if near := cmp.Or(usualNames[key], Nearest(key, candidates)); near != "" {
		want = "there is no such setting; did you mean " + spell(near) + "?"
	}
	r.problems = append(r.problems, Problem{Key: settingtext.RepeatableName(given), Source: source, Want: want})
}

// Nearest returns the candidate that was probably meant, or "". It is the one
// with the fewest letters to change, if those are few; else the only one that
// key begins or ends, such as admin.token or join-timeout.
func Nearest(key string, candidates []string) string {
	key = plain(key)
	best, least := "", len(key)
	for _, c := range candidates {
		p := plain(c)
		allowed := max(1, len(p)/4)
		if len(key) > len(p)+allowed {
			continue // The distance is at least the difference in length, and costly for a long key.
		}
		if d := distance(key, p); d < least && d <= allowed {
			best, least = c, d
		}
	}
	if best != "" {
		return best
	}
	for _, c := range candidates {
		p := plain(c)
		if !strings.HasPrefix(p, key+".") && !strings.HasPrefix(key, p+".") && !strings.HasSuffix(p, "."+key) {
			continue
		}
		if best != "" {
			return "" // two are as good as none
		}
		best = c
	}
	return best
}

// plain makes keys, flags and variables comparable: their separators are what
// people mix up most.
func plain(key string) string {
	return strings.ToLower(strings.NewReplacer("-", ".", "_", ".").Replace(key))
}

// distance is Levenshtein's: the fewest bytes to insert, delete or replace.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
