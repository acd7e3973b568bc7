package disk

import "testing"

// A majority is counted among at least as many members as there are seeds.
func TestMajorityOfSeeds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		join []string
		want int
	}{
		{nil, 0}, {[]string{"a:1"}, 0}, {[]string{"a:1", "b:1"}, 1}, {[]string{"a:1", "a:1"}, 0},
		{[]string{"a:1", "b:1", "c:1"}, 1}, {[]string{"a:1", "b:1", "c:1", "d:1", "e:1"}, 2},
		{[]string{"dns+a:1", "dns+b:1"}, 0},
	} {
		if got := majorityOf(c.join); got != c.want {
			t.Errorf("%v: %d, want %d", c.join, got, c.want)
		}
	}
}
