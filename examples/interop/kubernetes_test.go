package interop_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// TestKubernetesRecipes reads the recipes that are not run by the schemas of the resources
// that they are made of: it finds names, types and values that Kubernetes would refuse. The
// schemas come with the Go modules of their projects, which are downloaded for them and are
// no part of this one.
func TestKubernetesRecipes(t *testing.T) {
	schemas := map[string]any{}
	for _, files := range []string{
		module(t, "sigs.k8s.io/gateway-api@v1.6.3") + "/config/crd/standard/*.yaml",
		module(t, "github.com/envoyproxy/gateway@v1.9.1") + "/charts/gateway-crds-helm/templates/generated/*.yaml",
		module(t, "istio.io/api@v1.32.0") + "/kubernetes/customresourcedefinitions.gen.yaml",
	} {
		definitions(t, files, schemas)
	}
	// Kubernetes has no such files for its own resources, but an example with every field.
	core := module(t, "k8s.io/api@v0.36.1") + "/testdata/HEAD/"
	schemas["v1 ConfigMap"] = schemaOf(documents(t, core+"core.v1.ConfigMap.yaml")[0])
	schemas["networking.k8s.io/v1 Ingress"] = schemaOf(documents(t, core+"networking.k8s.io.v1.Ingress.yaml")[0])
	for _, name := range []string{"ingress-nginx.yaml", "envoy-gateway.yaml", "istio.yaml"} {
		for _, resource := range documents(t, "../../deploy/recipes/"+name) {
			kind := fmt.Sprint(resource["apiVersion"], " ", resource["kind"])
			schema, ok := schemas[kind]
			if !ok {
				t.Errorf("%s: nothing is known of %s", name, kind)
				continue
			}
			for _, name := range []string{"apiVersion", "kind", "metadata"} { // which Istio's do not repeat
				delete(resource, name)
			}
			for _, wrong := range violations(schema, resource, kind) {
				t.Errorf("%s: %s", name, wrong)
			}
		}
	}
	misspelt := map[string]any{
		"spec": map[string]any{"targetRef": map[string]any{}, "extAuth": map[string]any{"failopen": 1}},
	}
	if got := violations(schemas["gateway.envoyproxy.io/v1alpha1 SecurityPolicy"], misspelt, ""); len(got) != 4 {
		t.Errorf("of a resource with four mistakes it finds %q", got)
	}
}

// TestLuaInRecipes compiles the functions of the recipes that are not run.
func TestLuaInRecipes(t *testing.T) {
	compiler, err := exec.LookPath("luac5.1")
	if err != nil {
		t.Skip(err)
	}
	for _, name := range []string{"kong.yaml", "apisix.yaml"} {
		compiled := 0
		for _, text := range texts(documents(t, "../../deploy/recipes/"+name)[0]) {
			if !strings.Contains(text, "\n") { // else it is a name or an address
				continue
			}
			compile := exec.Command(compiler, "-p", "-")
			compile.Stdin = strings.NewReader(text)
			if out, err := compile.CombinedOutput(); err != nil {
				t.Errorf("%s: %v: %s", name, err, out)
			}
			compiled++
		}
		if compiled != 1 {
			t.Errorf("%s has %d functions", name, compiled)
		}
	}
}

// texts returns all that are in a document.
func texts(value any) (all []string) {
	switch value := value.(type) {
	case string:
		return []string{value}
	case map[string]any:
		for _, v := range value {
			all = append(all, texts(v)...)
		}
	case []any:
		for _, v := range value {
			all = append(all, texts(v)...)
		}
	}
	return all
}

// module returns the directory of a Go module.
func module(t *testing.T, version string) string {
	t.Helper()
	var got struct{ Dir string }
	download := exec.Command("go", "mod", "download", "-json", version)
	download.Dir = t.TempDir() // outside of this module
	out, err := download.Output()
	if err := errors.Join(err, json.Unmarshal(out, &got)); err != nil {
		t.Skipf("%s can't be had: %v", version, err)
	}
	return got.Dir
}

// definitions adds the schemas of custom resources, by version and kind.
func definitions(t *testing.T, files string, to map[string]any) {
	t.Helper()
	paths, err := filepath.Glob(files)
	if err != nil || len(paths) == 0 {
		t.Fatalf("there are no files %s: %v", files, err)
	}
	for _, path := range paths {
		for _, document := range documents(t, path) {
			if document["kind"] != "CustomResourceDefinition" {
				continue
			}
			spec := document["spec"].(map[string]any)
			kind := spec["names"].(map[string]any)["kind"]
			for _, version := range spec["versions"].([]any) {
				version := version.(map[string]any)
				to[fmt.Sprintf("%s/%s %s",
					spec["group"], version["name"], kind)] = version["schema"].(map[string]any)["openAPIV3Schema"]
			}
		}
	}
}

// documents returns those of a YAML file, which may be a template of Helm.
func documents(t *testing.T, path string) (all []map[string]any) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`(?m)^\{\{.*\}\}$`).ReplaceAll(text, nil)
	for in := yaml.NewDecoder(strings.NewReader(string(text))); ; {
		var document map[string]any
		err := in.Decode(&document)
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if document != nil {
			all = append(all, document)
		}
	}
}

// schemaOf makes a schema of an example that has every field. Those of a map are named after
// the map there: annotationsKey.
func schemaOf(example any) map[string]any {
	switch example := example.(type) {
	case map[string]any:
		properties := map[string]any{}
		for name, value := range example {
			if strings.HasSuffix(name, "Key") {
				return map[string]any{"additionalProperties": schemaOf(value)}
			}
			properties[name] = schemaOf(value)
		}
		return map[string]any{"properties": properties}
	case []any:
		return map[string]any{"items": schemaOf(example[0])}
	}
	return nil
}

// violations says where a value is not what its schema allows. Rules in CEL are not read.
func violations(schema, value any, at string) (wrong []string) {
	rules, _ := schema.(map[string]any)
	if allowed, ok := rules["enum"].([]any); ok && !slices.Contains(allowed, value) {
		wrong = append(wrong, fmt.Sprintf("%s is %v, not one of %v", at, value, allowed))
	}
	switch value := value.(type) {
	case map[string]any:
		properties, _ := rules["properties"].(map[string]any)
		required, _ := rules["required"].([]any)
		for _, name := range required {
			if _, ok := value[name.(string)]; !ok {
				wrong = append(wrong, fmt.Sprintf("%s lacks %s", at, name))
			}
		}
		for name, v := range value {
			schema, ok := properties[name]
			if !ok {
				schema, ok = rules["additionalProperties"]
			}
			if !ok && len(properties) > 0 && rules["x-kubernetes-preserve-unknown-fields"] != true {
				wrong = append(wrong, fmt.Sprintf("%s has no field %s", at, name))
			}
			wrong = append(wrong, violations(schema, v, at+"."+name)...)
		}
	case []any:
		for k, v := range value {
			wrong = append(wrong, violations(rules["items"], v, fmt.Sprintf("%s[%d]", at, k))...)
		}
	}
	if is := rules["type"]; is != nil && is != typeOf(value) && !(is == "number" && typeOf(value) == "integer") {
		wrong = append(wrong, fmt.Sprintf("%s is of type %s, not %s", at, typeOf(value), is))
	}
	return wrong
}

func typeOf(value any) string {
	switch value.(type) {
	case map[string]any:
		return "object"
	case []any:
		return "array"
	case bool:
		return "boolean"
	case int:
		return "integer"
	case float64:
		return "number"
	}
	return "string"
}
