package filter

import (
	"sync"
	"testing"
)

func TestHashesShareNoBatch(t *testing.T) {
	var wg sync.WaitGroup
	for i := range 2 * len(batches) {
		wg.Go(func() {
			id := randomString(i)
			want := plainHash(testPRF, testPRF.start, id)
			for range 20 {
				if got := testPRF.one(&testPRF.start, id); got != want {
					t.Errorf("the hash of %d bytes is %x, want %x", len(id), got, want)
				}
			}
		})
	}
	wg.Wait()
}

func TestHashDoesNotWaitForABatch(t *testing.T) {
	taken := map[*batch]bool{}
	for range len(batches) {
		b := takeBatch()
		defer b.release()
		taken[b] = true
	}
	if len(taken) != len(batches) {
		t.Errorf("%d callers share %d batches", len(batches), len(taken))
	}
	checkHash(t, testPRF, testPRF.start, "3f2c9a1e-77d0-4b12-9c3e-1c6d2e9fb0a4")
}
