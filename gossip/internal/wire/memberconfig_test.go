package wire

import (
	"reflect"
	"testing"
)

// Skipped takes the place of Vote, so that earlier releases can read the message.
func TestSkippedTravelsAsVote(t *testing.T) {
	const vote = 0x9e3779b97f4a7c15
	for _, c := range []struct{ sent, want MemberConfig }{
		{MemberConfig{Vote: 1}, MemberConfig{Vote: 1}},
		{MemberConfig{List: 4, Vote: vote}, MemberConfig{List: 4, Vote: vote}},
		{MemberConfig{List: 4, Vote: vote, Skipped: 2}, MemberConfig{List: 4, Skipped: 2}},
	} {
		ack := &Ack{At: Position{Epoch: 1, Seq: 1}, MemberConfig: &c.sent}
		m, err := Decode(Message{From: 1, Epoch: 1, Body: ack}.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		if got := *m.Body.(*Ack).MemberConfig; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v arrives as %+v", c.sent, got)
		}
	}
}
