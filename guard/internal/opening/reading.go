package opening

import (
	"maps"
	"slices"
	"strings"

	"rescind/internal/base/userfile"
	"rescind/internal/wiring/settingtext"
)

// Reading parses RESCIND_* variables one at a time, for the packages that support only a few settings. To take a
// variable is to read it and mark it as used. Err then lists the invalid values, and Warnings lists the variables that
// nobody has taken.
type Reading struct {
	unread   map[string]string // unread maps each variable that is not taken yet to its value, which is never blank.
	ignored  []string          // ignored has warnings about variables that cannot be read, or that are empty.
	problems []settingtext.Problem
}

// NewReading returns a Reading from which nothing has been taken.
func NewReading(environ []string) *Reading {
	r := &Reading{unread: map[string]string{}, ignored: settingtext.IgnoredVariables(environ)}
	for _, pair := range environ {
		name, text, _ := strings.Cut(pair, "=")
		if settingtext.IsMeantAsSetting(name, text) && userfile.Value(text) != "" {
			r.unread[name] = text
		}
		if name == settingtext.Variable(settingtext.OnStale.Key) && userfile.Value(text) == "" {
			r.ignored = append(r.ignored, settingtext.EmptyWarning(settingtext.OnStale.Key, "environment"))
		}
	}
	return r
}

// Has reports whether the setting key is set, and has not been taken.
func (r *Reading) Has(key string) bool { return r.unread[settingtext.Variable(key)] != "" }

// Refuse records that the setting key is invalid. want tells the user what to do instead.
func (r *Reading) Refuse(key, want string) {
	r.problems = append(r.problems, settingtext.Problem{Key: key, Source: "environment", Want: want})
}

// Err returns an error that lists every problem so far, or nil.
func (r *Reading) Err() error {
	if len(r.problems) == 0 {
		return nil
	}
	return &settingtext.Error{Problems: r.problems}
}

// TakeText returns the value of a variable, or "" if it is not set.
func (r *Reading) TakeText(name string) string {
	text := r.unread[name]
	delete(r.unread, name)
	return text
}

// Take returns the value of a setting, or its default if it is not set.
func Take[T any](r *Reading, setting settingtext.Shared[T]) (value T) {
	text := r.TakeText(settingtext.Variable(setting.Key))
	if text == "" {
		return setting.Default
	}

	err := settingtext.Tolerantly(text, func(text string) (err error) {
		value, err = setting.Parse(text)
		return err
	})
	if setting.IsSecret {
		text = ""
	}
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

// TakeKey returns the cluster key in settingtext.KeyVariable, or nil. hasKeyFile says that a key file is set too.
func (r *Reading) TakeKey(hasKeyFile bool) []byte {
	text := r.TakeText(settingtext.KeyVariable)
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

// Warnings names the variables that the package pkg has not taken.
func (r *Reading) Warnings(pkg string) []string {
	if len(r.unread) == 0 {
		return r.ignored
	}
	names := slices.Sorted(maps.Keys(r.unread))
	for i, name := range names {
		names[i] = settingtext.RepeatableName(name)
	}
	return append(r.ignored, pkg+" ignores "+strings.Join(names, ", ")+"; remove or correct each variable, or open the "+
		"guard with package guard/gossipguard or guard/auto, which have more settings")
}
