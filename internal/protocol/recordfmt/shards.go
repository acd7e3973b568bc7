package recordfmt

// The shard of a record is the first byte of its digest, so the order of shards is the order of digests. A set keeps
// each shard in tables of its own, which bounds the pause of one rebuild to 1/256 of the set. A follower compares
// its set with its parent's shard by shard, so these numbers are part of the followers' protocol.
const (
	ShardBits  = 8
	NumShards  = 1 << ShardBits
	ShardShift = 64 - ShardBits // Digest.Hi>>ShardShift is the shard
)
