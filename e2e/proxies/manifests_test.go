package proxies_test

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"go.yaml.in/yaml/v4"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/wiring/startup"
)

// readRecipe returns a file of deploy/recipes.
func readRecipe(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("../../deploy/recipes/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// decode reads the resource "Kind/name" from a recipe. An empty name means the first document.
func decode(t testing.TB, file, name string, into any) {
	t.Helper()
	decodeText(t, readRecipe(t, file), name, into)
}

func decodeText(t testing.TB, text []byte, name string, into any) {
	t.Helper()
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		var head struct {
			Kind     string
			Metadata struct{ Name string }
		}
		err := documents.Decode(&document)
		if errors.Is(err, io.EOF) {
			t.Fatalf("there is no resource %s", name)
		}
		if err := errors.Join(err, document.Decode(&head)); err != nil {
			t.Fatal(err)
		}
		if name == "" || name == head.Kind+"/"+head.Metadata.Name {
			if err := document.Decode(into); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
}

// TestRecipesUseTheChartsService compares every reference to Rescind with the Service that the chart renders.
func TestRecipesUseTheChartsService(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("helm is not on the PATH")
	}
	helm := exec.Command("helm", "template", "rescind", "../../deploy/helm/rescind", "--kube-version", "1.30.0",
		"--set", "grpc.enabled=true,secret.name=keys,issuer.url=https://auth.example")
	chart := []byte(launch.Run(t, helm))
	var service struct {
		Spec struct {
			Ports []struct {
				Name string
				Port int
			}
		}
	}
	decodeText(t, chart, "Service/rescind", &service)
	protocols := map[string]string{}
	for _, port := range service.Spec.Ports {
		protocols[strconv.Itoa(port.Port)] = port.Name
	}
	// A reference is a Service name, possibly with its domain, followed by a port. Comments count too.
	reference := regexp.MustCompile(
		`(rescind[-\w]*)(?:\.default\.svc\.cluster\.local)?(?::|[,\s#]+port: (?:\{number: )?)(\d+)`)
	for file, want := range map[string][]string{
		"istio.yaml":         {"grpc", "http"},
		"envoy-gateway.yaml": {"grpc", "http"},
		"ingress-nginx.yaml": {"http", "http", "http", "http"},
	} {
		var got []string
		for _, match := range reference.FindAllStringSubmatch(string(readRecipe(t, file)), -1) {
			if match[1] != "rescind" {
				t.Errorf("%s uses the Service %s, which the chart does not create", file, match[1])
			}
			got = append(got, protocols[match[2]])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s uses the ports %q, want %q; the chart has %v", file, got, want, protocols)
		}
	}
	var rule struct {
		Spec struct {
			TrafficPolicy struct {
				Ports []struct{ Port struct{ Number string } } `yaml:"portLevelSettings"`
			} `yaml:"trafficPolicy"`
		}
	}
	decode(t, "istio.yaml", "DestinationRule/rescind", &rule)
	if ports := rule.Spec.TrafficPolicy.Ports; len(ports) != 1 || protocols[ports[0].Port.Number] != "grpc" {
		t.Errorf("Istio's outlier detection applies to %v, want only the gRPC port", ports)
	}
}

func TestEnvoyGatewayExemptsOnlyLogouts(t *testing.T) {
	t.Parallel()
	type target struct{ Kind, Name string }
	var all, exception struct {
		Spec struct {
			TargetRefs []target       `yaml:"targetRefs"`
			ExtAuth    map[string]any `yaml:"extAuth"`
		}
	}
	decode(t, "envoy-gateway.yaml", "SecurityPolicy/api", &all)
	decode(t, "envoy-gateway.yaml", "SecurityPolicy/logout", &exception)
	if !slices.Equal(all.Spec.TargetRefs, []target{{"Gateway", "gateway"}}) || all.Spec.ExtAuth["failOpen"] != false {
		t.Errorf("the check must cover the whole Gateway and fail closed: %+v", all.Spec)
	}
	if !slices.Equal(exception.Spec.TargetRefs, []target{{"HTTPRoute", "logout"}}) {
		t.Errorf("the exception applies to %v", exception.Spec.TargetRefs)
	}
	type path struct{ Type, Value string }
	type match struct {
		Method string
		Path   path
	}
	var route struct {
		Spec struct {
			Rules []struct {
				Matches     []match
				BackendRefs []target `yaml:"backendRefs"`
			}
		}
	}
	decode(t, "envoy-gateway.yaml", "HTTPRoute/logout", &route)
	logouts := []match{{"DELETE", path{"Exact", "/v1/session"}}, {"DELETE", path{"Exact", "/v1/sessions"}}}
	for _, rule := range route.Spec.Rules {
		if !slices.Equal(rule.Matches, logouts) || !slices.Equal(rule.BackendRefs, []target{{Name: "rescind"}}) {
			t.Errorf("the unchecked route must send only logouts to Rescind: %+v", rule)
		}
	}
}

func TestEnvoyExemptsOnlyLogouts(t *testing.T) {
	t.Parallel()
	type route struct {
		Match struct {
			SafeRegex struct{ Regex string } `yaml:"safe_regex"`
			Headers   []struct {
				Name        string
				StringMatch exactMatch `yaml:"string_match"`
			}
		}
		Route   struct{ Cluster string }
		Filters map[string]struct{ Disabled bool } `yaml:"typed_per_filter_config"`
	}
	for file, cluster := range map[string]string{"envoy-grpc.yaml": "rescind-http", "envoy-http.yaml": "rescind"} {
		var routes []route
		decodeKey(t, file, "routes", &routes)
		unchecked := slices.DeleteFunc(routes, func(r route) bool {
			return !r.Filters["envoy.filters.http.ext_authz"].Disabled
		})
		if len(unchecked) != 1 {
			t.Fatalf("%s has %d unchecked routes, want 1", file, len(unchecked))
		}
		match := unchecked[0].Match
		onlyDelete := len(match.Headers) == 1 && match.Headers[0].Name == ":method" &&
			match.Headers[0].StringMatch.Exact == "DELETE"
		if !onlyDelete || match.SafeRegex.Regex != "/v1/sessions?" || unchecked[0].Route.Cluster != cluster {
			t.Errorf("%s: the unchecked route must send only logouts to Rescind: %+v", file, unchecked[0])
		}
	}
}

func TestEnvoyReportsTheClientsAddress(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"envoy-grpc.yaml", "envoy-http.yaml"} {
		var usesRemoteAddress bool
		decodeKey(t, file, "use_remote_address", &usesRemoteAddress)
		if !usesRemoteAddress {
			t.Errorf("%s passes on the client's X-Forwarded-For without adding its address", file)
		}
	}
}

func TestEnvoysHealthCheckPassesAtANodeOnLoopback(t *testing.T) {
	t.Parallel()
	s := newSetup(t)
	s.meet(t)
	node := new(startup.HostCheck).Handler(s.asked[0].Listener, s.asked[0].Config.Handler)

	for file, cluster := range map[string]string{"envoy-grpc.yaml": "rescind-http", "envoy-http.yaml": "rescind"} {
		var check struct{ Path, Host string }
		decodeKey(t, file, "http_health_check", &check)
		host := cmp.Or(check.Host, cluster)

		answer := httptest.NewRecorder()
		node.ServeHTTP(answer, httptest.NewRequest("GET", "http://"+host+check.Path, nil))
		if answer.Code != http.StatusOK {
			t.Errorf("%s: the health check gets %d: %s", file, answer.Code, answer.Body)
		}
	}
}

// decodeKey reads the value of the first key with this name in a recipe. Without such a key, into stays as it is.
func decodeKey(t testing.TB, file, key string, into any) {
	t.Helper()
	var document yaml.Node
	decode(t, file, "", &document)
	if value := findKey(&document, key); value != nil {
		if err := value.Decode(into); err != nil {
			t.Fatal(err)
		}
	}
}

// findKey returns the value of the first key with this name at any depth, or nil.
func findKey(node *yaml.Node, name string) *yaml.Node {
	for i, child := range node.Content {
		if node.Kind == yaml.MappingNode && i%2 == 0 && child.Value == name {
			return node.Content[i+1]
		}
		if found := findKey(child, name); found != nil {
			return found
		}
	}
	return nil
}
