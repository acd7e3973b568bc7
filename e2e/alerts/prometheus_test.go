//go:build linux

package alerts_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
)

// speedup divides the durations of the rules: five minutes become ten seconds.
const speedup = 30

var ruleDuration = regexp.MustCompile(`(for: |offset |\[)(\d+)([mhd])\b`)

// shortened keeps the proportions of the durations in rules, but waits for a minute at most.
func shortened(rules string) string {
	rules = strings.ReplaceAll(rules, "< 1800", fmt.Sprint("< ", 1800/speedup)) // the age of a new list
	return ruleDuration.ReplaceAllStringFunc(rules, func(found string) string {
		part := ruleDuration.FindStringSubmatch(found)
		n, _ := strconv.Atoi(part[2]) // they are digits
		seconds := n * map[string]int{"m": 60, "h": 3600, "d": 86400}[part[3]] / speedup
		if part[1] == "for: " {
			seconds = min(seconds, 60)
		}
		return fmt.Sprintf("%s%ds", part[1], seconds)
	})
}

func (f *fixture) startPrometheus() {
	f.write("rules.yml", shortened(f.rules))
	f.write("prometheus.yml", `
global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [rules.yml]
scrape_configs:
  - job_name: nodes
    file_sd_configs: [{files: [targets.json]}]
    tls_config: {insecure_skip_verify: true}
`)
	f.writeTargets()
	f.prometheus = launch.FreeAddr(f)
	f.spawn("prometheus", "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb",
		"--web.listen-address="+f.prometheus, "--log.level=warn")
}

// writeTargets has Prometheus scrape f.nodes.
func (f *fixture) writeTargets() {
	var targets []object
	for _, n := range f.nodes {
		labels := object{"job": n.job, "instance": n.name, "__scheme__": n.scheme}
		targets = append(targets, object{"targets": []string{n.addr}, "labels": labels})
	}
	f.write("targets.json", encode(targets))
}

// api reads an answer of Prometheus into data, and reports whether there was one.
func (f *fixture) api(path string, data any) bool {
	status, body := send(f.Context(), "GET", "http://"+f.prometheus+"/api/v1/"+path, "")
	return status == 200 && json.Unmarshal([]byte(body), &struct{ Data any }{data}) == nil
}

// awaitTrue waits until a PromQL expression has a result.
func (f *fixture) awaitTrue(format string, args ...any) {
	f.Helper()
	expr := fmt.Sprintf(format, args...)
	f.await(expr, func() bool {
		var data struct{ Result []any }
		return f.api("query?query="+url.QueryEscape(expr), &data) && len(data.Result) > 0
	})
}

// awaitQuiet waits until every node has been scraped and no alert has been even pending for a while:
// an alert also ends when its node is gone, or has only just restarted.
func (f *fixture) awaitQuiet() {
	f.Helper()
	f.awaitTrue(`count(count_over_time(rescind_ready[10s]) >= 4) == %d and vector(time()) > %d
		unless on () last_over_time(ALERTS[10s])`, len(f.nodes), time.Now().Add(10*time.Second).Unix())
}

type alert struct {
	State               string // pending or firing
	Labels, Annotations map[string]string
}

func (f *fixture) alerts() []alert {
	var data struct{ Alerts []alert }
	f.api("alerts", &data) // callers ask again
	return data.Alerts
}

// firing returns nil if no alert of that name fires.
func (f *fixture) firing(name string) *alert {
	for _, a := range f.alerts() {
		if a.Labels["alertname"] == name && a.State == "firing" {
			return &a
		}
	}
	return nil
}

func (f *fixture) awaitFiring(name string) (a *alert) {
	f.Helper()
	f.await(name+" to fire", func() bool { a = f.firing(name); return a != nil })
	return a
}

// active lists the alerts for the log.
func (f *fixture) active() string {
	var all []string
	for _, a := range f.alerts() {
		all = append(all, fmt.Sprintf("%s{%s} %s", a.Labels["alertname"], a.Labels["instance"], a.State))
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ", ")
}
