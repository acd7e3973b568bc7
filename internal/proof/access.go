package proof

// The API of the packages follow and follow/follower is public and does not grow, so this module reaches their proofs
// through these variables. Those packages set them when they are initialised, and nothing changes them afterwards. The
// signatures cannot name their types, because they import this package.
var (
	// FeedOf returns the Feed of a *follow.Feed.
	FeedOf func(feed any) Feed

	// SetSettings makes a *follow.Feed send text to the followers that ask for proofs. The text is a JSON object with
	// the recorded settings of each issuer.
	SetSettings func(feed any, text string)

	// Ask makes a new *follow.Child ask its parents for proofs.
	Ask func(child any, r Receiver)

	// StartFollower is like follower.Start, for a node whose checks pass through gate. It takes a follower.Config, and
	// returns a *follower.Node.
	StartFollower func(cfg any, gate *Gate, onSettings func(text string)) (node any, err error)
)
