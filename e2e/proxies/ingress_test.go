package proxies_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

// ingressNginx runs the recipe's snippets in plain nginx. The locations around them imitate those that the controller
// generates, without CORS.
var ingressNginx = proxy{name: "ingress-nginx", imitate: imitateIngressNginx}

const annotation = "nginx.ingress.kubernetes.io/"

type ingress struct {
	Metadata struct{ Annotations map[string]string }
	Spec     struct {
		Rules []struct {
			HTTP struct {
				Paths []struct {
					Path     string
					PathType string `yaml:"pathType"`
					Backend  struct{ Service struct{ Name string } }
				}
			}
		}
	}
}

func ingressRecipe(t testing.TB) (settings map[string]string, api, logout ingress) {
	var configMap struct{ Data map[string]string }
	decode(t, "ingress-nginx.yaml", "ConfigMap/ingress-nginx-controller", &configMap)
	decode(t, "ingress-nginx.yaml", "Ingress/api", &api)
	decode(t, "ingress-nginx.yaml", "Ingress/logout", &logout)
	return configMap.Data, api, logout
}

func TestIngressNginxChecksEveryIngressAlike(t *testing.T) {
	t.Parallel()
	settings, api, _ := ingressRecipe(t)
	for _, name := range []string{"auth-url", "auth-method", "auth-response-headers", "auth-snippet"} {
		global, own := settings["global-"+name], api.Metadata.Annotations[annotation+name]
		if own == "" || global != own {
			t.Errorf("%s is %q for the API, but %q for other Ingresses", name, own, global)
		}
	}
}

func imitateIngressNginx(t testing.TB, backend string, nodes [2]string, query string) string {
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("nginx is not on the PATH")
	}
	settings, api, logout := ingressRecipe(t)
	upstreams := map[string]string{"api": backend, "rescind": "http://" + nodes[0]}
	var locations strings.Builder
	for _, in := range []ingress{api, logout} {
		annotations := in.Metadata.Annotations
		check := "auth_request /_external-auth;" + copyHeaders(settings["global-auth-response-headers"])
		if annotations[annotation+"enable-global-auth"] == "false" {
			check = ""
		}
		for _, path := range in.Spec.Rules[0].HTTP.Paths {
			modifier := map[string]string{"Exact": "="}[path.PathType]
			fmt.Fprintf(&locations, `location %s %s {
				%s
				proxy_http_version 1.1;
				proxy_set_header Upgrade $http_upgrade;
				proxy_set_header Connection $http_connection;
				%s
				%s
				proxy_pass %s;
			}`, modifier, path.Path, check, annotations[annotation+"configuration-snippet"],
				settings["location-snippet"], upstreams[path.Backend.Service.Name])
		}
	}
	buffers := fmt.Sprintf("large_client_header_buffers %s; proxy_buffer_size %[2]s; proxy_buffers 4 %[2]s; "+
		"proxy_busy_buffers_size %s;",
		settings["large-client-header-buffers"], settings["proxy-buffer-size"], settings["proxy-busy-buffers-size"])
	dir, front := t.TempDir(), launch.FreeAddr(t)
	checkURL := strings.Replace(settings["global-auth-url"], "rescind.default.svc.cluster.local:8080", nodes[0], 1)
	checkURL = strings.Replace(checkURL, recipeQuery, query, 1)
	write(t, filepath.Join(dir, "main.conf"), fmt.Sprintf(`daemon off; pid %s/pid; error_log stderr; events {}
		http { access_log off; %s server {
			listen %s;
			location = /_external-auth {
				internal;
				proxy_method %s;
				proxy_pass_request_body off;
				proxy_set_header Content-Length "";
				proxy_set_header X-Forwarded-Proto "";
				%s
				set $target "%s";
				proxy_pass $target;
			}
			%s
		}}`, dir, buffers, front, settings["global-auth-method"], settings["global-auth-snippet"], checkURL, &locations))
	run(t, exec.Command("nginx", "-p", dir, "-c", filepath.Join(dir, "main.conf")))
	awaitProxy(t, "nginx", front)
	return "http://" + front
}

// copyHeaders returns the directives by which the controller passes a check's headers on to the backend.
func copyHeaders(names string) string {
	var directives strings.Builder
	for name := range strings.SplitSeq(names, ",") {
		variable := strings.ToLower(strings.ReplaceAll(name, "-", "_"))
		fmt.Fprintf(&directives, "auth_request_set $%[1]s $upstream_http_%[1]s; proxy_set_header %s $%[1]s;", variable, name)
	}
	return directives.String()
}
