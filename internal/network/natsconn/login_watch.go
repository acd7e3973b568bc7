package natsconn

import (
	"context"
	"crypto/sha256"
	"time"
)

// followEvery is how soon a changed file is noticed.
const followEvery = 2 * time.Second

// followFrom watches the files until ctx ends. After each change it calls changed if the files are usable, and
// otherwise calls failed once. The parameter used is the digest of the files with which the connections were made.
func (l Login) followFrom(ctx context.Context, used [sha256.Size]byte, changed func(), failed func(error)) {
	if len(l.files()) == 0 {
		return
	}
	poll := time.NewTicker(followEvery)
	defer poll.Stop()
	reported := used
	for {
		select {
		case <-poll.C:
		case <-ctx.Done():
			return
		}
		now := l.digest()
		if now == used {
			reported = now
			continue
		}
		if err := l.read(); err != nil {
			if now != reported {
				failed(err)
			}
			reported = now
			continue
		}
		used, reported = now, now
		changed()
	}
}

// digest identifies the content of the files. They are small, and their modification times are unreliable where a
// directory of links is swapped.
func (l Login) digest() [sha256.Size]byte {
	h := sha256.New()
	for _, f := range l.files() {
		b, err := readFile(f.value)
		sum := sha256.Sum256(b)
		h.Write(sum[:])
		if err != nil {
			h.Write([]byte{0})
		}
	}
	return [sha256.Size]byte(h.Sum(nil))
}
