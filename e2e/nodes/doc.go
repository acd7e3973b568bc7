// Package nodes tests whole servers, followers and guards together: each entrance of a logout, the settings that a
// follower or a script inherits, and reloads.
//
// The nodes run in the test's process, so the race detector and .ci/mutations reach them.
package nodes
