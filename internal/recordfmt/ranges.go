package recordfmt

//lint:file-ignore SA1019 Package rescind defines these names, and deprecates them only for programs outside the module.

import (
	"time"

	"rescind"
)

// BucketWidth is the span of expiry times that share a bucket.
const BucketWidth = rescind.BucketWidth

// These types describe the ranges of records that anti-entropy compares.
type (
	Bucket = rescind.Bucket // a span of expiry times
	Bound  = rescind.Bound  // a place in the order of buckets and digests
	Range  = rescind.Range  // what lies between two bounds
	Sum    = rescind.Sum    // a digest of a set of records
	Part   = rescind.Part   // a range with its sum
)

// End is the Bound behind every record.
var End = rescind.End

// BucketOf returns the bucket of records that expire at t.
func BucketOf(t rescind.Millis) Bucket { return rescind.BucketOf(t) }

// FirstUnswept returns the first bucket of which no node sweeps a record within the given time from now.
func FirstUnswept(now rescind.Millis, within time.Duration) Bucket {
	return rescind.FirstUnswept(now, within)
}

// PlaceOf returns the bound right before r.
func PlaceOf(r rescind.Record) Bound { return rescind.PlaceOf(r) }
