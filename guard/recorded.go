package guard

import (
	"context"
	"sync"

	"rescind/internal/issuertext"
	"rescind/internal/logout"
)

// recordedSettings are the settings that the application's replicas have recorded. The methods are safe for concurrent
// use. Package singleflight could share the reads, but would add a module to every program that imports guard.
type recordedSettings struct {
	reader settingsReader

	mu sync.Mutex // mu guards shared.

	// shared is the read that is under way, or the one whose result is final. It is nil if there is neither. A burst of
	// logouts would otherwise fill the pool with reads.
	shared *settingsRead
}

// settingsRead is one read of the database. Its results are set before done is closed.
type settingsRead struct {
	done  chan struct{}
	texts map[string]string
	err   error
}

// read reads the database until it has found the settings of a service, or has learned that it never will.
func (r *recordedSettings) read() (map[string]string, error) {
	shared, isNew := r.join()
	if isNew {
		r.run(shared)
	}
	<-shared.done
	return shared.texts, shared.err
}

// join returns the read whose result the caller gets. If that read is new, the caller must run it.
func (r *recordedSettings) join() (_ *settingsRead, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isNew = r.shared == nil
	if isNew {
		r.shared = &settingsRead{done: make(chan struct{})}
	}
	return r.shared, isNew
}

func (r *recordedSettings) run(read *settingsRead) {
	defer close(read.done)
	ctx, cancel := context.WithTimeout(context.Background(), logout.DefaultAckTimeout)
	defer cancel()
	read.texts, read.err = r.reader.RecordedSettings(ctx)

	hasNoServiceYet := read.texts != nil && len(issuertext.OfServices(read.texts)) == 0
	if read.err != nil || hasNoServiceYet {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.shared = nil
	}
}
