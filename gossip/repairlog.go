package gossip

import "rescind"

// These constants bound the memory of the repair logs.
const (
	logChunk = 1 << 8  // records in one chunk: 8 KiB, the least that a non-empty log uses
	maxLog   = 1 << 16 // records in one log: 2 MiB
	// maxLogs limits the number of records in all logs together. That many records take 32 MiB, which the node's fixed
	// memory reserve includes. When the limit is exceeded, the longest logs are trimmed. A peer that needs the trimmed
	// records then downloads a snapshot.
	maxLogs = 1 << 20
)

// repairLog holds the most recent records of a stream, so that this node can answer range requests. It stores them in
// chunks, and therefore grows on demand and drops old records without copying. The zero value is an empty log.
type repairLog struct {
	chunks []*[logChunk]rescind.Record
	start  int // the index of the oldest record in the first chunk
	n      int // the number of records; at most maxLog
}

func (l *repairLog) append(records []rescind.Record) {
	for len(records) > 0 {
		end := l.start + l.n
		if end == len(l.chunks)*logChunk {
			l.chunks = append(l.chunks, new([logChunk]rescind.Record))
		}
		copied := copy(l.chunks[end/logChunk][end%logChunk:], records)
		records = records[copied:]
		l.n += copied
		l.trim(maxLog)
	}
}

// trim drops the oldest records until at most n remain.
func (l *repairLog) trim(n int) {
	if l.n <= n {
		return
	}
	l.start += l.n - n
	l.n = n
	emptied := l.start / logChunk
	clear(l.chunks[:emptied])
	l.chunks = l.chunks[emptied:]
	l.start %= logChunk
	if n == 0 {
		*l = repairLog{}
	}
}

// from returns a copy of count records, starting at index i. The oldest record has index 0.
func (l *repairLog) from(i, count int) []rescind.Record {
	records := make([]rescind.Record, 0, count)
	for at := l.start + i; len(records) < count; at = l.start + i + len(records) {
		chunk := l.chunks[at/logChunk][at%logChunk:]
		records = append(records, chunk[:min(len(chunk), count-len(records))]...)
	}
	return records
}
