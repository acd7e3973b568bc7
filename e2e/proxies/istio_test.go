package proxies_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// istioRequest is a request as Envoy's filters see it, after path normalization and without the query.
type istioRequest struct {
	method, host, path string
	headers            map[string]string
}

// istioPolicy evaluates an AuthorizationPolicy by Istio's documented matching rules.
type istioPolicy struct {
	Metadata struct{ Namespace string }
	Spec     struct {
		Selector struct {
			MatchLabels map[string]string `yaml:"matchLabels"`
		}
		Action string
		Rules  []struct {
			From []any
			To   []struct{ Operation map[string][]string }
			When []struct {
				Key       string
				Values    []string
				NotValues []string `yaml:"notValues"`
			}
		}
	}
}

// istioMatches applies Istio's exact, prefix and suffix matches.
func istioMatches(patterns []string, value string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if suffix, ok := strings.CutPrefix(pattern, "*"); ok {
			return strings.HasSuffix(value, suffix)
		}
		if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
			return strings.HasPrefix(value, prefix)
		}
		return value == pattern
	})
}

// checks reports whether any rule matches. A rule matches if all its fields and conditions do.
func (p istioPolicy) checks(t *testing.T, r istioRequest) bool {
	attributes := map[string]string{"hosts": strings.ToLower(r.host), "methods": r.method, "paths": r.path}
	for _, rule := range p.Spec.Rules {
		if len(rule.From) > 0 || len(rule.To) != 1 {
			t.Fatal("the test evaluates only rules with one operation and no source")
		}
		matches := true
		for field, patterns := range rule.To[0].Operation {
			name, negated := strings.CutPrefix(strings.ToLower(field), "not")
			value, known := attributes[name]
			if !known {
				t.Fatalf("the test cannot evaluate the field %s", field)
			}
			matches = matches && istioMatches(patterns, value) != negated
		}
		for _, condition := range rule.When {
			name, isHeader := strings.CutPrefix(condition.Key, "request.headers[")
			if !isHeader { // CUSTOM rejects request.auth.* and the source's identity
				t.Fatalf("the test cannot evaluate the condition %s", condition.Key)
			}
			value, present := r.headers[strings.TrimSuffix(name, "]")]
			included := len(condition.Values) == 0 || present && istioMatches(condition.Values, value)
			excluded := present && istioMatches(condition.NotValues, value)
			matches = matches && included && !excluded
		}
		if matches {
			return true
		}
	}
	return false
}

type exactMatch struct{ Exact string }

type virtualService struct {
	Spec struct {
		Hosts, Gateways []string
		HTTP            []struct {
			Match      []struct{ Method, URI exactMatch }
			Route      []struct{ Destination struct{ Host string } }
			CORSPolicy struct {
				AllowOrigins []exactMatch `yaml:"allowOrigins"`
			} `yaml:"corsPolicy"`
		}
	}
}

// place returns where an unchecked request ends. Any other host on the gateway may have a backend.
func (v virtualService) place(r istioRequest) string {
	host := strings.ToLower(r.host)
	if colon := strings.LastIndexByte(host, ':'); colon >= 0 {
		host = host[:colon] // routes ignore the port
	}
	if !slices.Contains(v.Spec.Hosts, host) {
		return atBackend
	}
	for _, route := range v.Spec.HTTP {
		matches := len(route.Match) == 0
		for _, match := range route.Match {
			methodMatches := match.Method.Exact == "" || match.Method.Exact == r.method
			matches = matches || methodMatches && match.URI.Exact == r.path
		}
		if !matches {
			continue
		}
		preflight := r.method == "OPTIONS" && r.headers["access-control-request-method"] != ""
		if preflight && slices.Contains(route.CORSPolicy.AllowOrigins, exactMatch{r.headers["origin"]}) {
			return atProxy
		}
		if strings.HasPrefix(route.Route[0].Destination.Host, "rescind.") {
			return atNode
		}
		return atBackend
	}
	return atProxy
}

// TestIstioChecksAllButTheExceptions tries every combination of the attributes below.
func TestIstioChecksAllButTheExceptions(t *testing.T) {
	t.Parallel()
	var policy istioPolicy
	var service virtualService
	decode(t, "istio.yaml", "AuthorizationPolicy/api", &policy)
	decode(t, "istio.yaml", "VirtualService/api", &service)
	if policy.Spec.Action != "CUSTOM" {
		t.Fatalf("the action is %q", policy.Spec.Action)
	}
	const origin, requested = "origin", "access-control-request-method"
	preflight := map[string]string{origin: page, requested: "DELETE"}
	ownHosts := []string{"api.example", "api.example:443", "API.Example"}
	otherHosts := []string{"api.example:8443", "api.example.", "api.example:1.other.example:443", "other.example"}
	logouts := []string{"/v1/session", "/v1/sessions"}
	otherPaths := []string{"/", "/v1/check", "/v1/session/", "/v1/sessions/x", "/V1/Session", "//v1/session"}
	headerSets := []map[string]string{
		nil, preflight, {origin: page}, {requested: "PUT"}, {origin: page, requested: ""},
		{origin: "https://evil.example", requested: "PUT"}, {origin: page + ".evil.example", requested: "PUT"},
	}
	for _, host := range slices.Concat(ownHosts, otherHosts) {
		for _, method := range []string{"GET", "POST", "DELETE", "OPTIONS"} {
			for _, path := range slices.Concat(logouts, otherPaths) {
				for _, headers := range headerSets {
					r := istioRequest{method, host, path, headers}
					const checked = "the check"
					got, want := checked, checked
					switch own := slices.Contains(ownHosts, host); {
					case own && method == "DELETE" && slices.Contains(logouts, path):
						want = atNode
					case own && method == "OPTIONS" && maps.Equal(headers, preflight):
						want = atProxy
					}
					if !policy.checks(t, r) {
						got = service.place(r)
					}
					if got != want {
						t.Fatalf("%+v goes to %s, want %s", r, got, want)
					}
				}
			}
		}
	}
	if got := service.place(istioRequest{method: "POST", host: "api.example", path: "/v1/sessions"}); got == atNode {
		t.Error("a checked POST /v1/sessions is routed to Rescind")
	}
}

// TestIstioPoliciesSelectTheGateway: Istio ignores a policy that selects no pod, and the API would be open.
func TestIstioPoliciesSelectTheGateway(t *testing.T) {
	t.Parallel()
	var policy istioPolicy
	var service virtualService
	var gateway, filter struct {
		Metadata struct{ Namespace string }
		Spec     struct {
			Selector         map[string]string
			WorkloadSelector struct{ Labels map[string]string } `yaml:"workloadSelector"`
		}
	}
	decode(t, "istio.yaml", "AuthorizationPolicy/api", &policy)
	decode(t, "istio.yaml", "VirtualService/api", &service)
	decode(t, "istio.yaml", "Gateway/api", &gateway)
	decode(t, "istio.yaml", "EnvoyFilter/no-forged-identity", &filter)
	if policy.Metadata.Namespace != "istio-system" || filter.Metadata.Namespace != "istio-system" {
		t.Error("the policy and the filter must be in the root namespace")
	}
	pods := gateway.Spec.Selector
	if !maps.Equal(policy.Spec.Selector.MatchLabels, pods) || !maps.Equal(filter.Spec.WorkloadSelector.Labels, pods) {
		t.Errorf("the policy and the filter must select the Gateway's pods, %v", pods)
	}
	if want := []string{gateway.Metadata.Namespace + "/api"}; !slices.Equal(service.Spec.Gateways, want) {
		t.Errorf("the routes belong to the gateways %v, want %v", service.Spec.Gateways, want)
	}
}
