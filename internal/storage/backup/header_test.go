package backup

import (
	"bufio"
	"bytes"
	"testing"

	"rescind/internal/protocol/recordfmt"
)

func TestFilesOfOneListNameIt(t *testing.T) {
	header := func(o Options) []byte {
		var file bytes.Buffer
		if _, err := NewWriter(&file, nil, o); err != nil {
			t.Fatal(err)
		}
		return file.Bytes()
	}
	listOf := func(file []byte) List {
		list, err := PeekList(bufio.NewReader(bytes.NewReader(file)))
		if err != nil {
			t.Fatal(err)
		}
		return list
	}

	const created = 1_800_000_000_300
	ofEarlierRelease := header(Options{})
	copy(ofEarlierRelease[headerSize-nameSize:], "sixteen at random")
	for name, c := range map[string]struct {
		file   []byte
		next   Options
		isSame bool
	}{
		"the same list":              {header(Options{Created: created}), Options{Created: created}, true},
		"a later list":               {header(Options{Created: created}), Options{Created: created + 1}, false},
		"another key":                {header(Options{}), Options{KeyCheck: [16]byte{1}}, false},
		"an upgraded list":           {ofEarlierRelease, Options{Created: recordfmt.Always}, true},
		"a follower of release 0.13": {ofEarlierRelease, Options{}, true},
		"a loss after the upgrade":   {ofEarlierRelease, Options{Created: created}, false},
	} {
		if isSame := listOf(c.file) == listOf(header(c.next)); isSame != c.isSame {
			t.Errorf("%s: the files name the same list: %t, want %t", name, isSame, c.isSame)
		}
	}
}
