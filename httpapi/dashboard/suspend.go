package dashboard

import (
	"errors"
	"time"

	"rescind"
	"rescind/internal/duration"
)

// Action is what a Form does with a subject instead of logging it out. The zero value revokes.
type Action string

// These are the actions. Their values are the values that the HTML form submits.
const (
	Suspend   Action = "suspend"
	Reinstate Action = "reinstate"
)

// actionEffects describes what each action does to the user.
var actionEffects = map[Action]string{
	Suspend:   "This user will be locked out: new tokens will be rejected too.",
	Reinstate: "This user's suspension will be lifted. The user must log in again.",
}

// actionChoices returns the form's choices for the actions.
func actionChoices(chosen Action) []revokeChoice {
	return []revokeChoice{
		{string(Suspend), "Suspend its subject: later tokens are rejected too", "sub", chosen == Suspend},
		{string(Reinstate), "Reinstate its subject: lift a suspension", "sub", chosen == Reinstate},
	}
}

// choose sets what f does from the form's choice and its field until.
func (f *Form) choose(choice, until string) (err error) {
	if action := Action(choice); actionEffects[action] != "" {
		f.Scope, f.Action = rescind.ScopeSub, action
	} else if f.Scope, err = rescind.ParseScope(choice); err != nil {
		return errors.New("choose what to revoke")
	}
	if until == "" {
		return nil
	}
	if f.Action != Suspend {
		return errors.New("only a suspension can have an end; clear that field")
	}
	now := time.Now()
	if f.Until = parseUntil(until, now); !f.Until.After(now) || f.Until.Sub(now) > rescind.MaxSuspension {
		return errors.New("give the end of the suspension as a duration such as 3d, or as a date and time in UTC " +
			"such as " + now.UTC().AddDate(0, 0, 3).Format(untilLayout) + ", within the next five years")
	}
	return nil
}

const untilLayout = "2006-01-02 15:04"

// parseUntil reads a duration from now, or a time that is in UTC unless it has an offset. It returns the zero time for
// anything else.
func parseUntil(text string, now time.Time) time.Time {
	if d, err := duration.Parse(text); err == nil {
		return now.Add(d).UTC()
	}
	for _, layout := range []string{untilLayout, "2006-01-02T15:04", time.DateTime, time.RFC3339} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC()
		}
	}
	return time.Time{}
}
