package main

// This file keeps the command lines and routes that earlier releases offered. The help and the
// reference show none of them. See docs/reference/compatibility.md.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"rescind/token"
	"rescind/token/issuer"
)

// renamedFlags maps the deprecated name of a flag to its current name.
var renamedFlags = map[string]string{"issued_before": "issued-before", "expires_at": "expires-at", "h": "help"}

// respell returns args with every flag in its current spelling: two dashes and the current name.
// The values of flags, the operands and everything after "--" stay as they are.
func respell(root *cobra.Command, args []string) []string {
	args = append([]string{}, args...) // never nil, for which cobra reads the arguments of the process
	c := root
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		name, value, joined := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(args[i], "-"), "-"), "=")
		if !strings.HasPrefix(args[i], "-") || name == "" || !unicode.IsLetter(rune(name[0])) {
			below := c.Commands()
			if at := slices.IndexFunc(below, func(sub *cobra.Command) bool { return sub.Name() == args[i] }); at >= 0 {
				c = below[at]
			}
			continue
		}
		if current, ok := renamedFlags[name]; ok {
			name = current
		}
		if len(name) == 1 { // No flag has a name of one letter, but -v is short for --version.
			continue
		}
		args[i] = "--" + name
		if joined {
			args[i] += "=" + value
		} else if f := c.Flags().Lookup(name); f != nil && f.NoOptDefVal == "" {
			i++ // the next argument is the value, even if it begins with a dash
		}
	}
	return args
}

// demoSessions serves POST /demo/login and POST /demo/refresh of 'rescind dev'. It asks for no password.
// POST /v1/sessions and POST /oauth2/token replace these routes.
type demoSessions struct{ issuer *issuer.Issuer }

// demoForm is the body of both routes, as JSON or as a form.
type demoForm struct {
	User         string `json:"user"`
	Device       string `json:"device"`
	RefreshToken string `json:"refresh_token"`
}

func (d demoSessions) register(mux *http.ServeMux) {
	mux.HandleFunc("POST /demo/login", d.login)
	mux.HandleFunc("POST /demo/refresh", d.refresh)
}

func (d demoSessions) login(w http.ResponseWriter, r *http.Request) {
	form, err := readDemoForm(w, r)
	if err == nil && form.User == "" {
		err = errors.New("name a user, e.g. -d user=ada -d device=phone")
	}
	if err != nil {
		refuseDemoForm(w, err)
		return
	}
	claims := map[string]any{}
	if form.Device != "" {
		claims["device"] = form.Device
	}
	pair, err := d.issuer.Login(r.Context(), form.User, issuer.LoginOptions{ClientID: "demo", Claims: claims})
	answerDemoPair(w, pair, err)
}

func (d demoSessions) refresh(w http.ResponseWriter, r *http.Request) {
	form, err := readDemoForm(w, r)
	if err != nil {
		refuseDemoForm(w, err)
		return
	}
	pair, err := d.issuer.Refresh(context.WithoutCancel(r.Context()), form.RefreshToken)
	answerDemoPair(w, pair, err)
}

func readDemoForm(w http.ResponseWriter, r *http.Request) (form demoForm, err error) {
	r.Body = http.MaxBytesReader(w, r.Body, 16<<10)
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind == "application/json" {
		decoder := json.NewDecoder(r.Body)
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&form); err != nil {
			return form, fmt.Errorf("the body is not a JSON object with user and device, or refresh_token: %w", err)
		}
		return form, nil
	}
	if err := r.ParseForm(); err != nil {
		return form, fmt.Errorf("the body is not a form: %w", err)
	}
	return demoForm{r.PostForm.Get("user"), r.PostForm.Get("device"), r.PostForm.Get("refresh_token")}, nil
}

func refuseDemoForm(w http.ResponseWriter, cause error) {
	const status = http.StatusBadRequest
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{ // an error means that the client has gone
		"type": "about:blank", "title": http.StatusText(status), "status": status, "detail": cause.Error(),
	})
}

func answerDemoPair(w http.ResponseWriter, pair issuer.Pair, err error) {
	if err != nil {
		token.WriteError(w, err, "rescind demo")
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "application/json")
	// #nosec G117 -- this endpoint exists to return the tokens
	_ = json.NewEncoder(w).Encode(pair) // an error means that the client has gone
}
