package issuertext

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/storage/issuerrow"
)

// slowSettings is a database that answers each read of the settings after a second.
type slowSettings struct {
	err   error
	reads atomic.Int64
}

func (s *slowSettings) ReadSettings(context.Context) (*issuerrow.Snapshot, error) {
	s.reads.Add(1)
	time.Sleep(time.Second)
	return new(issuerrow.Snapshot), s.err
}

func (*slowSettings) LastSettings() *issuerrow.Snapshot { return nil }
func (*slowSettings) LogOutage() error                  { return nil }

// burst reads the settings for a hundred concurrent logouts.
func (s *slowSettings) burst(t *testing.T, recorded *Recorded) {
	var logouts sync.WaitGroup
	for range 100 {
		logouts.Go(func() {
			if _, err := recorded.Read(false); !errors.Is(err, s.err) {
				t.Errorf("got the error %v, want %v", err, s.err)
			}
		})
	}
	logouts.Wait()
}

func TestABurstOfLogoutsSharesOneReadOfTheSettings(t *testing.T) {
	const bursts = 3
	for _, err := range []error{nil, errors.New("down")} {
		synctest.Test(t, func(t *testing.T) {
			database := &slowSettings{err: err}
			recorded := NewRecorded(database)
			for range bursts {
				database.burst(t, recorded)
			}
			if got := database.reads.Load(); got != bursts {
				t.Errorf("with the error %v, %d bursts made %d reads", err, bursts, got)
			}
		})
	}
}
