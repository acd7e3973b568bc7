package client

import (
	"time"

	"github.com/spf13/pflag"

	"rescind/internal/base/duration"
)

// Duration declares a flag as [pflag.FlagSet.Duration] does, but the flag takes days too.
func Duration(fs *pflag.FlagSet, name string, value time.Duration, usage string) *time.Duration {
	fs.Var((*durationValue)(&value), name, usage)
	return &value
}

type durationValue time.Duration

func (v *durationValue) Type() string { return "duration" }

// String returns "0" for no duration, because the help omits only that default.
func (v *durationValue) String() string {
	if *v == 0 {
		return "0"
	}
	return time.Duration(*v).String()
}

func (v *durationValue) Set(s string) error {
	d, err := duration.Parse(s)
	*v = durationValue(d)
	return err
}
