// Package promtable builds Prometheus collectors from tables. Each row is one metric, with its name, help text and
// labels, and a function that reads its value.
package promtable

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rescind"
)

// Put adds a value to a metric, with its labels. It takes numbers, durations, which
// become seconds, booleans and histograms.
type Put func(value any, labels ...string)

// Row describes one metric completely. Its kind follows from its name and value: a counter's name ends in _total.
type Row[S any] = struct {
	Name, Help string
	Labels     string // parted by blanks
	Values     func(source S, put Put)
}

// table makes metrics of a source at the moment of a scrape, so that no number is kept
// twice and none goes stale.
type table[S any] struct {
	rows  []Row[S]
	descs []*prometheus.Desc
	look  func() []S
}

// Of returns a collector that calls look once for each scrape, and passes the result to rows. A package declares its
// own type of Row, so that its tables need no field names.
func Of[S any, R ~Row[S]](look func() S, rows []R) prometheus.Collector {
	return OfEach(func() []S { return []S{look()} }, rows)
}

// OfOptional is like Of, but look may be nil. The metrics then have no values.
func OfOptional[S any, R ~Row[S]](look func() S, rows []R) prometheus.Collector {
	if look == nil {
		return OfEach(nil, rows)
	}
	return Of(look, rows)
}

// OfEach is like Of, but applies the rows to each source that look returns. A nil look means that there are none.
func OfEach[S any, R ~Row[S]](look func() []S, rows []R) prometheus.Collector {
	t := &table[S]{look: look}
	for _, r := range rows {
		m := Row[S](r)
		t.rows = append(t.rows, m)
		t.descs = append(t.descs, prometheus.NewDesc("rescind_"+m.Name, m.Help, strings.Fields(m.Labels), nil))
	}
	return t
}

// Without removes the row with the given name from c, and returns c. c must come from this package, and must not be
// registered yet.
func Without(c prometheus.Collector, name string) prometheus.Collector {
	c.(interface{ remove(name string) }).remove(name)
	return c
}

func (t *table[S]) remove(name string) {
	i := slices.IndexFunc(t.rows, func(r Row[S]) bool { return r.Name == name })
	t.rows = slices.Delete(t.rows, i, i+1)
	t.descs = slices.Delete(t.descs, i, i+1)
}

// Each turns rows that read an element into rows that read a source. They apply to every element that list finds in
// the source.
func Each[Out ~Row[S], S, E any, In ~Row[E]](list func(S) []E, rows []In) []Out {
	var all []Out
	for _, r := range rows {
		row := Row[E](r)
		all = append(all, Out{row.Name, row.Help, row.Labels, func(source S, put Put) {
			for _, element := range list(source) {
				row.Values(element, put)
			}
		}})
	}
	return all
}

// Describe implements prometheus.Collector.
func (t *table[S]) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range t.descs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (t *table[S]) Collect(ch chan<- prometheus.Metric) {
	if t.look == nil {
		return
	}
	for _, source := range t.look() {
		t.collect(source, ch)
	}
}

func (t *table[S]) collect(source S, ch chan<- prometheus.Metric) {
	for i, m := range t.rows {
		kind := prometheus.GaugeValue
		if strings.HasSuffix(m.Name, "_total") {
			kind = prometheus.CounterValue
		}
		m.Values(source, func(value any, labels ...string) {
			if h, ok := value.(rescind.Histogram); ok {
				ch <- histogram(t.descs[i], h, labels)
				return
			}
			ch <- prometheus.MustNewConstMetric(t.descs[i], kind, number(value), labels...)
		})
	}
}

func number(value any) float64 {
	switch v := value.(type) {
	case float64:
		return v
	case int:
		return float64(v)
	case int64:
		return float64(v)
	case uint64:
		return float64(v)
	case time.Duration:
		return v.Seconds()
	case bool:
		if v {
			return 1
		}
		return 0
	}
	panic(fmt.Sprintf("metrics: a value of type %T", value)) // a row is wrong
}

func histogram(d *prometheus.Desc, h rescind.Histogram, labels []string) prometheus.Metric {
	var total uint64
	buckets := make(map[float64]uint64, len(h.Bounds))
	for i, n := range h.Counts {
		total += n
		if i < len(h.Bounds) {
			buckets[h.Bounds[i].Seconds()] = total
		}
	}
	return prometheus.MustNewConstHistogram(d, total, h.Sum.Seconds(), buckets, labels...)
}

// maxLabel bounds a label's value in bytes.
const maxLabel = 64

// Label makes an untrusted name safe to use as a label value.
func Label(s string) string {
	if len(s) > maxLabel {
		s = s[:maxLabel]
	}
	return strings.ToValidUTF8(s, "?")
}

// Age returns d in seconds, or +Inf if it is unknown, because 0 would look healthy.
func Age(d time.Duration, known bool) float64 {
	if !known {
		return math.Inf(1)
	}
	return d.Seconds()
}
