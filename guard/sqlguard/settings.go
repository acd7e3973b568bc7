package sqlguard

import (
	"maps"
	"slices"
	"strings"
	"time"

	"rescind/guard/internal/opening"
	"rescind/internal/userfile"
	"rescind/internal/wiring/settingtext"
)

// settings are what the environment says about the node.
type settings struct {
	cluster        string
	isUnnamed      bool
	key            []byte
	maxRevocations int
	rejectStale    bool
	maxStaleness   time.Duration

	warnings []string
}

// readSettings returns the settings in environ, or an error that lists every problem with them.
func readSettings(environ []string) (s settings, err error) {
	capacity := settingtext.MaxRevocations
	capacity.Default = opening.DefaultCapacity()

	r := newReading(environ)
	s.isUnnamed = r.unread[settingtext.Variable(settingtext.ClusterName.Key)] == ""
	s.cluster = take(r, settingtext.ClusterName)
	keyFile := take(r, settingtext.KeyFile)
	s.maxRevocations = take(r, capacity)
	s.rejectStale = take(r, settingtext.OnStale) == settingtext.RejectStale
	s.maxStaleness = take(r, settingtext.MaxStaleness)
	s.key = r.takeKey(keyFile != "")
	if len(r.problems) > 0 {
		return settings{}, &settingtext.Error{Problems: r.problems}
	}

	if keyFile != "" {
		if s.key, err = settingtext.KeyFromFile(userfile.Locate(keyFile, ""), readFile); err != nil {
			return settings{}, err
		}
	}

	r.takeText(settingtext.Variable("gossip.off")) // Gossip is off, whatever the variable says.
	s.warnings = append(settingtext.IgnoredVariables(environ), r.unreadWarnings()...)
	return s, nil
}

func readFile(path string) ([]byte, error) { return userfile.Read(path, userfile.MaxBytes) }

// reading takes the settings out of the environment, one at a time.
type reading struct {
	unread   map[string]string // The map has the values by the variables' names. It has no blank values.
	problems []settingtext.Problem
}

func newReading(environ []string) *reading {
	r := &reading{unread: map[string]string{}}
	for _, pair := range environ {
		name, text, _ := strings.Cut(pair, "=")
		if settingtext.IsMeantAsSetting(name, text) && userfile.Value(text) != "" {
			r.unread[name] = text
		}
	}
	return r
}

// takeText returns the value of a variable, or "" if it is not set.
func (r *reading) takeText(name string) string {
	text := r.unread[name]
	delete(r.unread, name)
	return text
}

// take returns the value of a setting, or its default if it is not set.
func take[T any](r *reading, setting settingtext.Shared[T]) (value T) {
	text := r.takeText(settingtext.Variable(setting.Key))
	if text == "" {
		return setting.Default
	}

	err := settingtext.Tolerantly(text, func(text string) (err error) {
		value, err = setting.Parse(text)
		return err
	})
	if err != nil {
		r.problems = append(r.problems, settingtext.Problem{
			Key:    setting.Key,
			Value:  settingtext.Repeatable(text),
			Source: "environment",
			Want:   "use " + err.Error(),
		})
	}
	return value
}

// takeKey returns the key in settingtext.KeyVariable, or nil.
func (r *reading) takeKey(hasKeyFile bool) []byte {
	text := r.takeText(settingtext.KeyVariable)
	if text == "" {
		return nil
	}

	keyFileSource := ""
	if hasKeyFile {
		keyFileSource = settingtext.Variable(settingtext.KeyFile.Key)
	}
	key, problems := settingtext.KeyFromVariable(text, keyFileSource)
	r.problems = append(r.problems, problems...)
	return key
}

// unreadWarnings returns one warning with the names of the variables that nothing has taken, if there are any.
func (r *reading) unreadWarnings() []string {
	if len(r.unread) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(r.unread))
	for i, name := range names {
		names[i] = settingtext.RepeatableName(name)
	}
	return []string{"sqlguard ignores " + strings.Join(names, ", ") + "; remove or correct each variable, or open the " +
		"guard with package guard/auto, which has more settings"}
}
