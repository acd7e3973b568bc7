package netfault

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"rescind/internal/testing/fixtures"
)

// The programs that package proc starts end with their thread, so Inside must let no thread end.
func TestInsideReleasesItsThread(t *testing.T) {
	if why := Missing(); why != "" {
		t.Skip(why)
	}
	n, err := NewNetwork(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})

	for name, host := range map[string]int{"f ends its goroutine": 0, "the host does not exist": 7} {
		// Only the goroutine that has locked a thread can run on it. So a thread that comes twice was released.
		seen := map[int]bool{}
		fixtures.Eventually(t, "a thread is used again after "+name, func() bool {
			thread := make(chan int)
			go func() {
				runtime.LockOSThread()
				defer func() {
					id := unix.Gettid()
					runtime.UnlockOSThread()
					thread <- id
				}()
				_ = n.Inside(host, runtime.Goexit) // It fails for the host that does not exist.
			}()
			id := <-thread
			isReused := seen[id]
			seen[id] = true
			return isReused
		})
	}
}
