package follow

import "rescind"

// narrowedVersion is the first version whose parents accept a Write with the cutoff rescind.Narrowed.
const narrowedVersion = 7

// Adapt changes the Writes among frames so that the current parent accepts them, and returns frames. An older parent
// gets an ordinary revocation in place of a narrowed one, as it would from a follower of its own release.
func (c *Child) Adapt(frames []Frame) []Frame {
	for _, f := range frames {
		if w, ok := f.(*Write); ok && c.version < narrowedVersion && w.Record.IssuedBefore == rescind.Narrowed {
			w.Record.IssuedBefore = rescind.Ever
		}
	}
	return frames
}
