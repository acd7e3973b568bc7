package members

import (
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

const (
	fewestSamples = 9

	// allowance is by how many descriptors or goroutines a healthy node varies: followers move between parents, and
	// a store opens tables. It does not grow with the run, so a longer run finds a slower leak.
	allowance = 10
)

// resource is something of which a process must not need ever more.
type resource struct {
	name     string
	metric   string // empty means the size of the data directory
	unit     float64
	judged   bool // growth fails the test
	optional bool // only a node with a disk has the metric
}

var resources = []resource{
	{name: "records", metric: "rescind_revocations", unit: 1},
	{name: "cached tokens", metric: "rescind_token_cache_tokens", unit: 1},
	{name: "MB RSS", metric: "process_resident_memory_bytes", unit: 1e6},
	// The collector's goal follows the live heap, and is free of the garbage of the moment.
	{name: "MB heap goal", metric: "go_memstats_next_gc_bytes", unit: 1e6},
	{name: "descriptors", metric: "process_open_fds", unit: 1, judged: true},
	{name: "goroutines", metric: "go_goroutines", unit: 1, judged: true},
	{name: "MB disk", unit: 1e6},
	{name: "MB of it WAL", metric: "rescind_store_log_bytes", unit: 1e6, optional: true},
}

// sample is what a process uses at one time, by the name of the resource.
type sample struct {
	at   time.Duration
	uses map[string]float64
}

// series is the samples of one process, oldest first.
type series []sample

// sample measures the spared nodes.
func (r *run) sample() {
	// A revocation that waits for the acknowledgement of dead members holds goroutines and a connection.
	r.client.revoking.Lock()
	defer r.client.revoking.Unlock()
	for _, i := range []int{sparedMember, sparedRelay} {
		// The client's connections pile up during a pause, and would pass for a leak of the node.
		r.nodes[i].Client.CloseIdleConnections()
		r.wait(100 * time.Millisecond)
		status, page := r.client.do(i, http.MethodGet, "/metrics", site.AdminToken, nil)
		uses, err := usesOf(string(page), r.bytesOnDisk(i))
		if err != nil {
			r.T.Errorf("sample n%d: status %d: %v", i, status, err)
			continue
		}
		r.samples[i] = append(r.samples[i], sample{r.client.now(), uses})
		r.T.Logf("        n%d: %s", i, describe(func(name string) string { return fmt.Sprintf("%.5g", uses[name]) }))
	}
}

// usesOf reads a page of metrics. A missing metric is an error, because it would look flat.
func usesOf(page string, disk float64) (map[string]float64, error) {
	sums := map[string]float64{"": disk}
	for line := range strings.SplitSeq(page, "\n") {
		value, err := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64)
		if end := strings.IndexAny(line, "{ "); end > 0 && err == nil {
			sums[line[:end]] += value
		}
	}
	uses := map[string]float64{}
	for _, res := range resources {
		sum, ok := sums[res.metric]
		if !ok && !res.optional {
			return nil, fmt.Errorf("metric %s is missing", res.metric)
		}
		uses[res.name] = sum / res.unit
	}
	return uses, nil
}

// bytesOnDisk returns the size of the files in which node i keeps its records.
func (s *deployment) bytesOnDisk(i int) (size float64) {
	if i >= members {
		return 0
	}
	_ = filepath.Walk(s.data(s.kind.diskOf(i)), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() { // files come and go meanwhile
			size += float64(info.Size())
		}
		return nil
	})
	return size
}

func (s series) since(at time.Duration) series {
	return slices.DeleteFunc(slices.Clone(s), func(one sample) bool { return one.at < at })
}

// slope returns the growth per hour, by least squares.
func (s series) slope(name string) float64 {
	var mean, covariance, variance float64
	for _, one := range s {
		mean += one.at.Hours() / float64(len(s))
	}
	for _, one := range s {
		x := one.at.Hours() - mean
		covariance += x * (one.uses[name] - s[0].uses[name])
		variance += x * x
	}
	return covariance / variance
}

func (s series) sorted(name string) (values []float64) {
	for _, one := range s {
		values = append(values, one.uses[name])
	}
	slices.Sort(values)
	return values
}

// leaks compares the medians of the first and the last third. Unlike a slope, they ignore a burst after a fault.
func (s series) leaks() (found []string) {
	third := len(s) / 3
	for _, res := range resources {
		early, late := s[:third].sorted(res.name)[third/2], s[len(s)-third:].sorted(res.name)[third/2]
		if res.judged && late > early+allowance {
			found = append(found, fmt.Sprintf("%s grew from %.0f to %.0f", res.name, early, late))
		}
	}
	return found
}

func (s series) slopes() string {
	return describe(func(name string) string { return fmt.Sprintf("%+.1f", s.slope(name)) })
}

func (s series) ranges() string {
	return describe(func(name string) string {
		values := s.sorted(name)
		return fmt.Sprintf("%.1f to %.1f", values[0], values[len(values)-1])
	})
}

// describe lists a figure for each resource.
func describe(figure func(name string) string) string {
	var parts []string
	for _, res := range resources {
		parts = append(parts, figure(res.name)+" "+res.name)
	}
	return strings.Join(parts, ", ")
}

func TestLeaks(t *testing.T) {
	for _, name := range []string{"descriptors", "goroutines"} {
		var leaking, bursting series
		for minute := range 240 {
			at := time.Duration(minute) * time.Minute
			leaking = append(leaking, sample{at, map[string]float64{name: 40 + 5*at.Hours()}})
			bursting = append(bursting, sample{at, map[string]float64{name: float64(40 + minute%7 + minute/235*500)}})
		}
		if len(leaking.leaks()) != 1 || !strings.Contains(leaking.since(time.Hour).slopes(), "+5.0 "+name) {
			t.Errorf("five %s an hour: %v; %s", name, leaking.leaks(), leaking.slopes())
		}
		if found := bursting.leaks(); len(found) != 0 {
			t.Errorf("noise and a burst: %v", found)
		}
	}
}

func TestUsesOf(t *testing.T) {
	const page = `rescind_revocations{scope="jti"} 3
rescind_revocations{scope="sub"} 4
process_resident_memory_bytes 2e+07
go_memstats_next_gc_bytes 4e+06
process_open_fds 9
rescind_token_cache_tokens 2
`
	if _, err := usesOf(page, 0); err == nil {
		t.Error("a page without goroutines is accepted")
	}
	uses, err := usesOf(page+"go_goroutines 5\n", 3e6)
	if err != nil || uses["records"] != 7 || uses["MB RSS"] != 20 || uses["MB disk"] != 3 {
		t.Errorf("%v, %v", uses, err)
	}
}
