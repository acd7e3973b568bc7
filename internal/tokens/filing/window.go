package filing

// A refresh window is the time for which an expired token may still be refreshed. Without a window, the record of a
// token's logout expires with the token. If the issuer gets a window later, such a token could be refreshed although it
// was logged out. So the list records since when each issuer has had a window, and older tokens do not get it.

import (
	"time"

	"rescind"
)

// always is the value of windowSince for an issuer that already had its window when its name was first recorded.
const always = 1

// WindowSince returns since when the issuer with this name has had a refresh window. lacksWindow is true if the list
// knows that issuer only without one.
func (l List) WindowSince(name string) (since rescind.Millis, lacksWindow bool) {
	seconds := l.value(l.hash(name), windowSince)
	return rescind.MillisOf(time.Unix(int64(seconds), 0)), seconds == 0 && l.IsActive(name)
}

// DueWindows returns the facts that the list lacks about the refresh windows of the entries. began is when the entries
// took effect, and retire is as for [Due]. The caller must store these facts before those of Due.
//
// A recorded window is never removed, because a program may merely have omitted the setting. So all names of an entry
// get the time that one of them has in the list or in the rows, even if the entry has no window. A new entry without a
// window gets the time of the names that it replaces.
func DueWindows(l List, r Rows, entries []Entry, began time.Time, retire ...uint32) (facts []Fact) {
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
			isKnown = isKnown || completed.isRecorded(l.hash(name))
		}
		switch {
		case since != 0: // One of the names already has a window.
		case e.HasWindow && isKnown: // The issuer gains a window.
			since = uint32(began.Unix())
		case e.HasWindow: // A new issuer has no earlier logouts.
			since = always
		case !isKnown && ofRetired != 0: // A new name replaces an issuer that had a window.
			since = ofRetired
		default:
			continue
		}

		for _, name := range e.names() {
			if l.value(l.hash(name), windowSince) == 0 {
				facts = append(facts, Fact{Name: l.hash(name), Field: windowSince, Value: since})
			}
		}
	}
	return facts
}
