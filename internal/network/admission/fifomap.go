package admission

// FIFOMap is a map with a limited number of entries, for keys that clients or peers choose. When it is full, a new
// key evicts the key that was added first. Reading a key or replacing its value does not change the order.
//
// Get and Len may run concurrently with each other, but not with Put.
type FIFOMap[K comparable, V any] struct {
	limit   int
	entries map[K]V
	keys    []K // the keys of entries, in order of arrival; a ring buffer once the map is full
	oldest  int // the index in keys of the next key to evict
}

// NewFIFOMap returns an empty map that grows on demand up to limit entries. The limit must be positive.
func NewFIFOMap[K comparable, V any](limit int) *FIFOMap[K, V] {
	return &FIFOMap[K, V]{limit: limit, entries: map[K]V{}}
}

// Len returns the number of entries.
func (m *FIFOMap[K, V]) Len() int { return len(m.entries) }

// Get returns the value of key, and whether the map holds key.
func (m *FIFOMap[K, V]) Get(key K) (V, bool) {
	value, found := m.entries[key]
	return value, found
}

// Put sets the value of key. If key is new and the map is full, Put evicts the oldest key.
func (m *FIFOMap[K, V]) Put(key K, value V) {
	switch _, found := m.entries[key]; {
	case found:
	case len(m.keys) < m.limit:
		m.keys = append(m.keys, key)
	default:
		delete(m.entries, m.keys[m.oldest])
		m.keys[m.oldest] = key
		m.oldest = (m.oldest + 1) % m.limit
	}
	m.entries[key] = value
}
