package filing

// The logout of a token without a refresh window expires with that token. If the issuer gets a window later, that
// window must not reach back to such tokens. So the statement also says since when an issuer has had one.

import (
	"time"

	"rescind"
)

// always is the value of windowSince for an issuer that had its window when its name was first stated.
const always = 1

// WindowSince returns since when the issuer with this name has had a refresh window. lacksWindow is true if the list
// knows that issuer only without one.
func (l List) WindowSince(name string) (since rescind.Millis, lacksWindow bool) {
	seconds := l.value(l.hash(name), windowSince)
	return rescind.MillisOf(time.Unix(int64(seconds), 0)), seconds == 0 && l.States(name)
}

// DueWindows returns the facts that the list lacks about the windows of the entries, which are in effect since began.
// They must be stored before the result of [Due]. No fact removes a window, because a program may only have omitted it.
// An entry without a window therefore passes on the window that its names have in the statement or in the rows,
// and that of the names which it retires.
func DueWindows(l List, r Recorded, entries []Entry, began time.Time, retire ...uint32) (facts []Fact) {
	completed := l.CompletedBy(r)
	var ofRetired uint32
	for _, name := range retire {
		ofRetired = max(ofRetired, completed.value(name, windowSince))
	}

	for _, e := range entries {
		var since uint32
		isKnown := false
		for _, name := range e.names() {
			since = max(since, completed.value(l.hash(name), windowSince))
			isKnown = isKnown || completed.mentions(l.hash(name))
		}
		switch {
		case since == 0 && !isKnown && !e.HasWindow && ofRetired != 0:
			since = ofRetired
		case since == 0 && !e.HasWindow:
			continue
		case since == 0 && isKnown:
			since = uint32(began.Unix())
		case since == 0:
			since = always
		}

		for _, name := range e.names() {
			if l.value(l.hash(name), windowSince) == 0 {
				facts = append(facts, Fact{Name: l.hash(name), Field: windowSince, Value: since})
			}
		}
	}
	return facts
}
