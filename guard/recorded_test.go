package guard

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slowSettings is a database that answers each read of the settings after a second.
type slowSettings struct {
	texts map[string]string
	err   error
	reads atomic.Int64
}

func (s *slowSettings) RecordedSettings(context.Context) (map[string]string, error) {
	s.reads.Add(1)
	time.Sleep(time.Second)
	return s.texts, s.err
}

// burst reads the settings for a hundred concurrent logouts.
func (s *slowSettings) burst(t *testing.T, recorded *recordedSettings) {
	var logouts sync.WaitGroup
	for range 100 {
		logouts.Go(func() {
			if _, err := recorded.read(); !errors.Is(err, s.err) {
				t.Errorf("got the error %v, want %v", err, s.err)
			}
		})
	}
	logouts.Wait()
}

func TestABurstOfLogoutsSharesOneReadOfTheSettings(t *testing.T) {
	const bursts = 3
	for name, c := range map[string]struct {
		database  *slowSettings
		wantReads int64
	}{
		"a service's row": {database: &slowSettings{texts: map[string]string{"login": "{}"}}, wantReads: 1},
		"no right":        {database: &slowSettings{}, wantReads: 1},
		"no row yet":      {database: &slowSettings{texts: map[string]string{}}, wantReads: bursts},
		"a failure":       {database: &slowSettings{err: errors.New("down")}, wantReads: bursts},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				recorded := &recordedSettings{reader: c.database}
				for range bursts {
					c.database.burst(t, recorded)
				}
			})
			if reads := c.database.reads.Load(); reads != c.wantReads {
				t.Errorf("%d bursts make %d reads, want %d", bursts, reads, c.wantReads)
			}
		})
	}
}
