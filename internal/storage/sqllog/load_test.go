package sqllog

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"
)

func asReader(n *node) {
	n.cfg.Setup = Setup{IsVisitor: true, OnlyReads: true}
	n.Log = open(n.cfg, n)
}

func TestReadingVisitorWritesNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		replica := w.start()
		logouts := replica.commit(records(0, 3))
		replica.stop()
		before := w.dump()

		visitor, err := w.tryStart(1, asReader)
		if err != nil {
			t.Fatal(err)
		}
		visitor.wantAll(logouts)
		time.Sleep(time.Minute)
		visitor.stop()
		if !reflect.DeepEqual(before, w.dump()) {
			t.Error("the tables have changed")
		}
	})
}

func TestReadingVisitorRefusesAnIncompleteLog(t *testing.T) {
	for name, spoil := range map[string]func(*world){
		"a damaged row": func(w *world) { w.Log[1].Data = []byte("damaged") },
		"a missing row": func(w *world) { w.Log = slices.Delete(w.Log, 1, 2) },
		"no row":        func(w *world) { w.Log = nil },
	} {
		inWorld(t, func(t *testing.T, w *world) {
			replica := w.start()
			replica.commit(records(0, 1))
			replica.stop()
			w.change(func() { spoil(w) })
			if _, err := w.tryStart(1, asReader); !errors.Is(err, errIncomplete) {
				t.Errorf("with %s, the start returns %v", name, err)
			}
		})
	}
}
