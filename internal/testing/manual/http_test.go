package manual_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// These types hold as much of OpenAPI as the page shows.
type (
	openAPI struct {
		Paths      map[string]map[string]operation
		Components struct {
			Schemas         map[string]schema
			Parameters      map[string]parameter
			SecuritySchemes map[string]struct{ Scheme, Description string }
		}
	}
	operation struct {
		Summary, Description string
		Security             []map[string]any
		Parameters           []parameter
		RequestBody          message
		Responses            map[string]message
	}
	parameter struct {
		Ref                   string `json:"$ref"`
		Name, In, Description string
		Schema                schema
	}
	message struct {
		Description string
		Headers     map[string]any
		Content     map[string]struct{ Schema schema }
	}
	schema struct {
		Ref          string `json:"$ref"`
		Description  string
		Type, Const  any
		Enum         []any
		Required     []string
		Properties   map[string]schema
		Items        *schema
		AllOf, OneOf []schema
	}
)

const httpIntroduction = `
This page is generated from [openapi.json](../../internal/server/httpapi/openapi.json), which every node also serves. Errors are
[problems](problems.md). Times are written as RFC 3339, and may be sent as RFC 3339 or Unix seconds.
`

func TestHTTPPage(t *testing.T) {
	var api openAPI
	if err := json.Unmarshal([]byte(read(t, "internal/server/httpapi/openapi.json")), &api); err != nil {
		t.Fatal(err)
	}
	common := api.commonErrors()
	index, sections := header("endpoint", "credentials", "purpose"), ""
	for route, operations := range sorted(api.Paths) {
		if _, takesAll := operations["options"]; takesAll {
			operations = map[string]operation{"any": operations["get"]}
		}
		for method, op := range sorted(operations) {
			title := code(strings.ToUpper(method) + " " + route)
			index += row(linkTo(title), op.credentials(), op.Summary)
			sections += "\n### " + title + "\n" + api.describe(op, common)
		}
	}
	index += "\n## Credentials\n" + header("name", "HTTP scheme", "what it is")
	for name, s := range sorted(api.Components.SecuritySchemes) {
		index += row(name, s.Scheme, s.Description)
	}
	index += "\n## Common parameters\n" + parameterHeader
	for _, p := range sorted(api.Components.Parameters) {
		index += p.row()
	}
	index += "\n## Common errors\n" + paragraph("Each endpoint names those that it can give.") + responseHeader
	for _, response := range sorted(common) {
		index += response
	}
	sections += "\n## Schemas\n"
	for name, s := range sorted(api.Components.Schemas) {
		sections += "\n### " + name + "\n" + paragraph(s.Description) + s.table("field")
	}
	checkGenerated(t, "http.md", "HTTP API", httpIntroduction+index+"\n## Endpoints\n"+sections)
}

var (
	parameterHeader = header("parameter", "in", "type", "meaning")
	responseHeader  = header("status", "meaning", "headers", "body")
)

// commonErrors returns the rows of the errors that many routes share, by status. A status has at most one such row.
func (api openAPI) commonErrors() map[string]string {
	const leastRoutes = 10
	common := map[string]string{}
	routesWith := map[string]int{}
	for _, operations := range sorted(api.Paths) {
		for response, status := range sorted(errorRows(operations)) {
			routesWith[response]++
			if routesWith[response] == leastRoutes {
				common[status] = response
			}
		}
	}
	return common
}

// errorRows maps the row of each error that a route can give to the error's status.
func errorRows(operations map[string]operation) map[string]string {
	rows := map[string]string{}
	for _, op := range operations {
		for status, response := range op.Responses {
			if status >= "400" {
				rows[response.row(status)] = status
			}
		}
	}
	return rows
}

// describe returns the section of an operation. It names the common errors only by their status.
func (api openAPI) describe(op operation, common map[string]string) string {
	text := paragraph(op.Summary) + paragraph(op.Description) + paragraph("Credentials: "+op.credentials())
	text += api.describeParameters(op) + op.RequestBody.describeRequest()
	text += responseHeader
	var fields string
	var commonStatuses []string
	for status, response := range sorted(op.Responses) {
		if response.row(status) == common[status] {
			commonStatuses = append(commonStatuses, status)
			continue
		}
		text += response.row(status)
		for _, content := range sorted(response.Content) {
			fields += content.Schema.table("field of a " + status)
		}
	}
	if len(commonStatuses) > 0 {
		text += paragraph(linkTo("Common errors") + ": " + strings.Join(commonStatuses, ", "))
	}
	return text + fields
}

// describeParameters returns a table of an operation's own parameters, and the names of the common ones.
func (api openAPI) describeParameters(op operation) (text string) {
	var own string
	var common []string
	for _, p := range op.Parameters {
		if p.Ref == "" {
			own += p.row()
		} else {
			common = append(common, api.Components.Parameters[path.Base(p.Ref)].Name)
		}
	}

	if own != "" {
		text = parameterHeader + own
	}
	if len(common) > 0 {
		text += paragraph(linkTo("Common parameters") + ": " + join(common, ", ", code))
	}
	return text
}

func (p parameter) row() string { return row(code(p.Name), p.In, p.Schema.kind(), p.Description) }

// describeRequest returns the forms of a request's body, and their fields. Forms with the same fields share a table.
func (m message) describeRequest() string {
	if len(m.Content) == 0 {
		return ""
	}
	var tables []string
	for _, content := range sorted(m.Content) {
		tables = append(tables, content.Schema.table("request field"))
	}
	return paragraph("Request body: "+m.body()) + strings.Join(slices.Compact(tables), "")
}

func (op operation) credentials() string {
	var choices []string
	for _, schemes := range op.Security {
		choices = append(choices, cmp.Or(list(slices.Collect(maps.Keys(schemes))), "none"))
	}
	return cmp.Or(strings.Join(choices, " or "), "none")
}

func (m message) row(status string) string {
	return row(status, m.Description, list(slices.Collect(maps.Keys(m.Headers))), m.body())
}

func (m message) body() string {
	var forms []string
	for media, content := range sorted(m.Content) {
		form := content.Schema.kind()
		if media != "application/problem+json" {
			form = strings.TrimSpace(form + " (" + code(media) + ")")
		}
		forms = append(forms, form)
	}
	return strings.Join(forms, " or ")
}

// kind names the type of s in a few words.
func (s schema) kind() string {
	const mostValues = 10 // more do not fit in a cell
	switch {
	case s.Ref != "":
		return linkTo(path.Base(s.Ref))
	case s.Items != nil:
		return "list of " + s.Items.kind()
	case s.Const != nil:
		return literal(s.Const)
	case len(s.Enum) > 0 && len(s.Enum) <= mostValues:
		return join(s.Enum, " or ", literal)
	case s.AllOf != nil:
		return join(s.AllOf, " and ", schema.kind)
	case s.OneOf != nil:
		return join(s.OneOf, " or ", schema.kind)
	case s.Type == nil:
		return ""
	}
	if types, several := s.Type.([]any); several {
		return join(types, " or ", func(name any) string { return fmt.Sprint(name) })
	}
	return fmt.Sprint(s.Type)
}

// table lists the fields of s. It is empty if there are none.
func (s schema) table(title string) string {
	if rows := s.rows(""); rows != "" {
		return header(title, "type", "meaning") + rows
	}
	return ""
}

func (s schema) rows(prefix string) (rows string) {
	if s.Items != nil {
		return s.Items.rows(prefix)
	}
	for _, part := range s.AllOf {
		rows += part.rows(prefix)
	}
	for name, field := range sorted(s.Properties) {
		label := code(prefix + name)
		if slices.Contains(s.Required, name) {
			label += " (required)"
		}
		rows += row(label, field.kind(), field.Description) + field.rows(prefix+name+".")
	}
	return rows
}

func literal(value any) string { return code(fmt.Sprint(value)) }

func linkTo(title string) string { return "[" + title + "](#" + slug(title) + ")" }

func paragraph(text string) string {
	if text == "" {
		return ""
	}
	return "\n" + text + "\n"
}

func join[T any](items []T, separator string, format func(T) string) string {
	var texts []string
	for _, item := range items {
		texts = append(texts, format(item))
	}
	return strings.Join(texts, separator)
}

// sorted yields the entries of m in the order of their keys.
func sorted[V any](m map[string]V) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for _, key := range slices.Sorted(maps.Keys(m)) {
			if !yield(key, m[key]) {
				return
			}
		}
	}
}
