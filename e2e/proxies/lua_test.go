package proxies_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

// luaGateways imitate Kong and APISIX. They run the recipe's own function in lua5.1, and apply the recipe's routes
// by the rules in each gateway's source. They have no timeouts or health checks.
var luaGateways = []proxy{{name: "kong", imitate: imitateKong}, {name: "apisix", imitate: imitateAPISIX}}

func TestLuaGateways(t *testing.T) {
	t.Parallel()
	for _, p := range luaGateways {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			url := p.start(t, s.backend.URL, s.addrs())
			answers(t, s, url)
			upgrades(t, url, mint(t, "a"))

			resp := ask(t, "GET", url, mint(t, "a", "sid", nil), "",
				"X-Auth-Session", "root", "X_Auth_Subject", "root", "x.auth-roles", "root",
				"Connection", "X-Auth-Subject")
			body, _ := io.ReadAll(resp.Body)
			got := string(body)
			if strings.Contains(got, "root") || !strings.Contains(got, `"X-Auth-Subject":["alice"]`) {
				t.Errorf("the backend must get only the token's identity, but got %s", got)
			}

			s.other.Close() // this node answers 503 from here on
			for range 8 {
				isAlice(t, "one node cannot decide", ask(t, "GET", url, mint(t, "a"), ""), 0)
			}
			s.asked[1].Close()
			for range 8 {
				isAlice(t, "one node is down", ask(t, "GET", url, mint(t, "a"), ""), 0)
			}
			s.asked[0].Close()
			isUnavailable(t, p, ask(t, "GET", url, mint(t, "a"), ""))
		})
	}
}

func imitateKong(t testing.TB, backend string, nodes [2]string, query string) string {
	var recipe struct {
		Services []struct {
			Name   string
			Routes []struct {
				Name           string
				Methods, Paths []string
			}
		}
		Plugins []struct { // only global plugins cover every route
			Name   string
			Config struct {
				Access            []string
				PreflightContinue bool `yaml:"preflight_continue"`
			}
		}
	}
	decode(t, "kong.yaml", "", &recipe)
	var source string
	answersPreflights := false
	for _, plugin := range recipe.Plugins {
		switch plugin.Name {
		case "pre-function":
			source = plugin.Config.Access[0]
		case "cors":
			answersPreflights = !plugin.Config.PreflightContinue
		}
	}
	function := newLuaFunction(t, "kong", source, nodes, query)
	return serveHandler(t, func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path, r.URL.RawPath = normalized(r.URL.Path), "" // Kong forwards the normalized path
		route, upstream := "api", backend
		for _, service := range recipe.Services {
			for _, candidate := range service.Routes {
				pattern, isRegexp := strings.CutPrefix(candidate.Paths[0], "~")
				matches := isRegexp && regexp.MustCompile("^"+pattern).MatchString(r.URL.Path)
				if matches && service.Name == "rescind" && allows(candidate.Methods, r.Method) {
					route, upstream = candidate.Name, "http://"+nodes[0]
				}
			}
		}
		websocket := strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
		if !function.run(w, r, route) {
			return
		}
		preflight := r.Method == "OPTIONS" && r.Header.Get("Origin") != "" &&
			r.Header["Access-Control-Request-Method"] != nil
		if preflight && answersPreflights {
			return
		}
		r.Header.Del("Upgrade")
		if websocket {
			r.Header.Add("Connection", "Upgrade")
			r.Header.Set("Upgrade", "websocket")
		}
		forward(w, r, upstream)
	})
}

func imitateAPISIX(t testing.TB, backend string, nodes [2]string, query string) string {
	var recipe struct {
		Routes []struct {
			ID, URI       string
			URIs, Methods []string
			Vars          [][3]string
			Upstream      string `yaml:"upstream_id"`
		}
		GlobalRules []struct { // only global rules cover every route
			Plugins map[string]struct{ Functions []string }
		} `yaml:"global_rules"`
	}
	decode(t, "apisix.yaml", "", &recipe)
	plugins := recipe.GlobalRules[0].Plugins
	function := newLuaFunction(t, "apisix", plugins["serverless-pre-function"].Functions[0], nodes, query)
	return serveHandler(t, func(w http.ResponseWriter, r *http.Request) {
		route, upstream := "api", backend
		for _, candidate := range recipe.Routes {
			matches := slices.Contains(append(candidate.URIs, candidate.URI), normalized(r.URL.Path))
			for _, condition := range candidate.Vars {
				if condition[0] != "real_request_uri" || condition[1] != "~~" {
					t.Errorf("the stand-in does not know the condition %q", condition)
				}
				matches = matches && regexp.MustCompile(condition[2]).MatchString(r.RequestURI)
			}
			if matches && candidate.Upstream == "rescind" && allows(candidate.Methods, r.Method) {
				route, upstream = candidate.ID, "http://"+nodes[0]
			}
		}
		if _, cors := plugins["cors"]; cors && r.Method == "OPTIONS" {
			return
		}
		if function.run(w, r, route) {
			forward(w, r, upstream) // with the original path
		}
	})
}

// normalized resolves dot segments and merges slashes, as nginx does.
func normalized(decoded string) string {
	clean := path.Clean(decoded)
	if strings.HasSuffix(decoded, "/") && clean != "/" {
		return clean + "/"
	}
	return clean
}

// allows reports whether a route with this list of methods takes the method. An empty list takes all.
func allows(methods []string, method string) bool {
	return len(methods) == 0 || slices.Contains(methods, method)
}

func serveHandler(t testing.TB, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// forward removes the headers that Connection names, as Kong does, and sends the request to upstream.
func forward(w http.ResponseWriter, r *http.Request, upstream string) {
	proxy := httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) {
		p.Out.URL.Scheme, p.Out.URL.Host, _ = strings.Cut(upstream, "://")
	}}
	proxy.ServeHTTP(w, r)
}

// luaFunction runs a recipe's function through testdata/gateway.lua, and makes the function's HTTP calls.
type luaFunction struct {
	t               testing.TB
	gateway, source string
	runs            atomic.Int64 // seeds math.random
}

func newLuaFunction(t testing.TB, gateway, source string, nodes [2]string, query string) *luaFunction {
	if _, err := exec.LookPath("lua5.1"); err != nil {
		t.Skip("lua5.1 is not on the PATH")
	}
	source = strings.NewReplacer(recipeQuery, query, "127.0.0.1:8080", nodes[0], "127.0.0.1:8081", nodes[1]).Replace(source)
	return &luaFunction{t: t, gateway: gateway, source: source}
}

// run reports whether the request passes, and changes its headers as the function does. Otherwise it writes the
// function's refusal to w.
func (f *luaFunction) run(w http.ResponseWriter, r *http.Request, route string) bool {
	cmd := exec.Command("lua5.1", "testdata/gateway.lua")
	cmd.Stderr = os.Stderr
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		f.t.Error(err)
		return false
	}
	defer cmd.Wait()
	defer in.Close()
	sent := r.Header.Clone()
	sent.Set("Host", r.Host)
	fmt.Fprintf(in, "{gateway=%s, source=%s, route=%s, method=%s, uri=%s, headers=%s, seed=%d}\n",
		luaString(f.gateway), luaString(f.source), luaString(route), luaString(r.Method), luaString(r.RequestURI),
		luaHeaders(sent), f.runs.Add(1))
	checkHeader := http.Header{}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		words := strings.Split(lines.Text(), " ")
		for i := range words {
			words[i], _ = url.PathUnescape(words[i])
		}
		switch words[0] {
		case "set":
			r.Header.Set(words[1], words[2])
		case "clear":
			r.Header.Del(words[1])
		case "check-header":
			checkHeader.Add(words[1], words[2])
		case "check":
			fmt.Fprintln(in, luaAnswer(words[1], checkHeader))
			checkHeader = http.Header{}
		case "response-header":
			w.Header().Add(words[1], words[2])
		case "exit":
			status, _ := strconv.Atoi(words[1])
			w.WriteHeader(status)
			io.WriteString(w, words[2])
			return false
		case "pass":
			return true
		}
	}
	f.t.Errorf("the function of %s failed", f.gateway)
	w.WriteHeader(http.StatusInternalServerError)
	return false
}

// luaAnswer asks a node, and returns its answer as Lua source.
func luaAnswer(url string, header http.Header) string {
	req, err := http.NewRequest("GET", url, nil)
	if err != nil {
		return "nil"
	}
	req.Header = header
	resp, err := http.DefaultTransport.RoundTrip(req) // resty.http follows no redirect
	if err != nil {
		return "nil"
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return fmt.Sprintf("{status=%d, headers=%s, body=%s}",
		resp.StatusCode, luaHeaders(resp.Header), luaString(string(body)))
}

func luaHeaders(header http.Header) string {
	var b strings.Builder
	for name, values := range header {
		fmt.Fprintf(&b, "[%s]={", luaString(strings.ToLower(name)))
		for _, value := range values {
			b.WriteString(luaString(value) + ",")
		}
		b.WriteString("},")
	}
	return "{" + b.String() + "}"
}

func luaString(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		fmt.Fprintf(&b, `\%03d`, c)
	}
	return `"` + b.String() + `"`
}
