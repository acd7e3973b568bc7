package follow

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"rescind/filter"
	"rescind/internal/protocol/progress"
)

var inRollCall = ParentState{Known: true, Bound: time.Minute, Excused: time.Minute - time.Second}

func TestAnExcuseDatesTheContactAndLeavesTheBoundTrue(t *testing.T) {
	c := NewChild(ChildConfig{Name: "c", Instance: 1})
	c.Connected(at(0))
	frames := []Frame{&Cluster{}, &Welcome{Version: Version}, &Mark{Loaded: true}, &Echo{N: 1, ParentState: inRollCall}}
	for _, f := range frames {
		if err := c.Step(at(0), f); err != nil {
			t.Fatal(err)
		}
	}
	bound, _ := c.Staleness(at(0))
	outOfTouch, _ := c.Contact().Staleness(at(0))
	if bound < time.Minute || outOfTouch < time.Second || outOfTouch > 2*time.Second {
		t.Errorf("the child is %v behind, and %v out of touch; want a minute and a second", bound, outOfTouch)
	}
}

func TestAnExcuseIsAPartOfTheBound(t *testing.T) {
	echo := &Echo{N: 1, ParentState: inRollCall}
	if got, err := Decode(Append(nil, echo)); err != nil || !reflect.DeepEqual(got, echo) {
		t.Errorf("got %+v and %v, want %+v", got, err, echo)
	}
	echo.Bound = time.Second
	if _, err := Decode(Append(nil, echo)); !errors.Is(err, ErrMalformed) {
		t.Errorf("an excuse that exceeds the bound: %v, want ErrMalformed", err)
	}
}

func TestAChildGetsItsParentsExcuse(t *testing.T) {
	c := NewChild(ChildConfig{Name: "c", Instance: 1})
	c.Connected(at(0))
	hello := c.Ready().Send[0].(*Hello)
	hello.Newest = Version + 1 // A child of release 0.15 offers this version.

	feed := NewFeed(FeedConfig{Set: filter.New(filter.Options{}), State: func() ParentState { return inRollCall }})
	feed.Publish([]progress.Stream{{Origin: 1, At: progress.Position{Epoch: 1}, Based: true}}, true)
	p := NewParent(feed)
	defer p.Close()
	answerTo(t, p, hello)
	var echo *Echo
	for _, f := range answerTo(t, p, &Probe{N: 1}) {
		if e, isEcho := f.(*Echo); isEcho {
			echo = e
		}
	}
	if echo == nil || echo.Excused != inRollCall.Excused {
		t.Errorf("the child gets %+v, want %v excused", echo, inRollCall.Excused)
	}
}

// answerTo passes f to p, and returns the frames that p then sends.
func answerTo(t *testing.T, p *Parent, f Frame) (sent []Frame) {
	t.Helper()
	err := p.Step(f)
	for err == nil {
		if f, _, err = p.Next(time.Hour); f == nil {
			break
		}
		sent = append(sent, f)
	}
	if err != nil {
		t.Fatal(err)
	}
	return sent
}
