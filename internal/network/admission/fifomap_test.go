package admission

import "testing"

func TestFIFOMapKeepsTheNewestKeys(t *testing.T) {
	const limit = 3
	m := NewFIFOMap[int, int](limit)
	for newest := range 4 * limit {
		m.Put(newest, 0)
		oldest := max(0, newest-limit+1)
		m.Put(oldest, newest) // Replacing a value must neither evict a key nor delay this key's eviction.
		if value, _ := m.Get(oldest); value != newest || m.Len() != newest-oldest+1 {
			t.Fatalf("after key %d: key %d has the value %d, and the map has %d entries", newest, oldest, value, m.Len())
		}
		for key := range newest + 1 {
			if _, found := m.Get(key); found != (key >= oldest) {
				t.Fatalf("after key %d: key %d is found: %v", newest, key, found)
			}
		}
	}
}
