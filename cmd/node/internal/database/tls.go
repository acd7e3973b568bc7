package database

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// tlsMode says how well a connection is protected. A greater mode protects more.
type tlsMode int

const (
	tlsUnstated tlsMode = iota
	tlsDisable
	tlsAllow
	tlsPrefer
	tlsRequire    // The connection is encrypted, and any certificate passes.
	tlsVerifyCA   // The certificate must come from a trusted CA.
	tlsVerifyFull // The certificate must also name the host.
)

// tlsModes has the folded names of the modes in libpq, MySQL's client, MariaDB's JDBC driver, node-postgres and
// go-sql-driver.
var tlsModes = map[string]tlsMode{
	"disable": tlsDisable, "disabled": tlsDisable, "false": tlsDisable, "0": tlsDisable,
	"allow":  tlsAllow,
	"prefer": tlsPrefer, "preferred": tlsPrefer,
	"require": tlsRequire, "required": tlsRequire, "noverify": tlsRequire, "skipverify": tlsRequire,
	"trust":      tlsRequire,
	"verifyca":   tlsVerifyCA,
	"verifyfull": tlsVerifyFull, "verifyidentity": tlsVerifyFull, "true": tlsVerifyFull, "1": tlsVerifyFull,
}

// tlsRequest is what all parameters of a URL together ask of TLS. Where they differ, the strictest counts.
type tlsRequest struct {
	mode tlsMode

	// Each of these files is the zero parameter if the URL does not name it.
	ca   parameter
	cert parameter
	key  parameter

	// allowsAnyHost is true if a parameter says that the certificate need not name the host.
	allowsAnyHost bool

	// isAmbiguous is true if clients disagree on whether the URL verifies the server, and mode does not.
	isAmbiguous bool

	// These are the names of a parameter that turns TLS off, and of the one that asks for mode.
	disabledBy string
	askedBy    string
}

func (r *tlsRequest) ask(p parameter, mode tlsMode) {
	if mode == tlsDisable {
		r.disabledBy = p.name
	}
	if mode > r.mode {
		r.mode = mode
		r.askedBy = p.name
	}
}

// takeTLS removes the parameters that concern TLS, in the vocabulary of any client.
func takeTLS(params *parameters, isPostgres, isJDBC bool) (tlsRequest, error) {
	var r tlsRequest
	for _, p := range params.takeAll("sslmode", "tls") {
		mode, known := tlsModes[fold(p.value)]
		if !known {
			return r, fmt.Errorf("the URL's %s must be disable, prefer, require, verify-ca or verify-full", p.name)
		}
		r.ask(p, mode)
	}
	hasMode := r.mode != tlsUnstated

	for _, p := range params.takeAll("ssl") {
		mode, err := modeOfSSL(p)
		if err != nil {
			return r, err
		}
		// libpq takes ssl=true for sslmode=require. JDBC and node-postgres verify the server, unless sslmode is given.
		isOn, _ := p.isOn()
		if isOn && isPostgres && (hasMode || !isJDBC) {
			mode = tlsRequire
			r.isAmbiguous = !hasMode
		}
		r.ask(p, mode)
	}
	if err := r.takeSSLAccept(params, isPostgres); err != nil {
		return r, err
	}
	if err := r.takeSwitches(params); err != nil {
		return r, err
	}
	r.takeFiles(params)

	if r.disabledBy != "" && r.mode >= tlsRequire {
		return r, fmt.Errorf("the URL's %s turns TLS off, but its %s asks for TLS; remove one of them",
			r.disabledBy, r.askedBy)
	}
	r.isAmbiguous = r.isAmbiguous && r.mode == tlsRequire && r.ca.value == ""
	return r, nil
}

// modeOfSSL reads the parameter ssl, which is a switch, a mode as in asyncpg, or a JSON object as in mysql2.
func modeOfSSL(p parameter) (tlsMode, error) {
	if mode, known := tlsModes[fold(p.value)]; known {
		return mode, nil
	}
	options := struct{ RejectUnauthorized bool }{RejectUnauthorized: true}
	decoder := json.NewDecoder(strings.NewReader(p.value))
	decoder.DisallowUnknownFields()
	if !strings.HasPrefix(p.value, "{") || decoder.Decode(&options) != nil {
		return tlsUnstated, fmt.Errorf(`the URL's %s must be true, false, a mode or {"rejectUnauthorized":true}; for `+
			"anything else, write sslmode=verify-full, and name the CA's PEM file with sslrootcert", p.name)
	}
	if options.RejectUnauthorized {
		return tlsVerifyFull, nil
	}
	return tlsRequire, nil
}

// takeSSLAccept reads Prisma's parameter.
func (r *tlsRequest) takeSSLAccept(params *parameters, isPostgres bool) error {
	for _, p := range params.takeAll("sslaccept") {
		switch strings.ToLower(p.value) {
		case "strict":
			r.ask(p, tlsVerifyFull)
		case "accept_invalid_certs":
			r.allowsAnyHost = true
			if !isPostgres { // For PostgreSQL, Prisma leaves it to sslmode whether TLS is used.
				r.ask(p, tlsRequire)
			}
		default:
			return fmt.Errorf("the URL's %s must be strict or accept_invalid_certs", p.name)
		}
	}
	return nil
}

// tlsSwitches lists the parameters that are true or false, with the mode for which each value asks.
var tlsSwitches = []struct {
	names       []string
	on, off     tlsMode
	isHostCheck bool
}{
	{names: []string{"useSSL"}, on: tlsRequire, off: tlsDisable},
	{names: []string{"ssl_disabled"}, on: tlsDisable},
	{names: []string{"requireSSL"}, on: tlsRequire},
	{names: []string{"verifyServerCertificate", "ssl_verify_cert"}, on: tlsVerifyCA},
	{names: []string{"ssl_verify_identity", "ssl_check_hostname"}, on: tlsVerifyFull, isHostCheck: true},
}

func (r *tlsRequest) takeSwitches(params *parameters) error {
	for _, s := range tlsSwitches {
		for _, p := range params.takeAll(s.names...) {
			isOn, err := p.isOn()
			if err != nil {
				return err
			}
			if isOn {
				r.ask(p, s.on)
			} else {
				r.ask(p, s.off)
				r.allowsAnyHost = r.allowsAnyHost || s.isHostCheck
			}
		}
	}

	// Without libpq's meanings, node-postgres verifies the server in each of these modes.
	for _, p := range params.takeAll("uselibpqcompat") {
		isOn, err := p.isOn()
		if err != nil {
			return err
		}
		if !isOn && r.mode >= tlsPrefer {
			r.ask(p, tlsVerifyFull)
		}
	}
	return nil
}

func (p parameter) isOn() (bool, error) {
	isOn, err := strconv.ParseBool(strings.ToLower(p.value))
	if err != nil {
		return false, fmt.Errorf("the URL's %s must be true or false", p.name)
	}
	return isOn, nil
}

func (r *tlsRequest) takeFiles(params *parameters) {
	r.ca = params.take("sslrootcert", "sslca", "serverSslCert")
	r.cert = params.take("sslcert")
	r.key = params.take("sslkey")

	// In Prisma, sslcert is the CA. A client's certificate would come with a key.
	hasKey := r.key.value != "" || os.Getenv("PGSSLKEY") != ""
	if r.cert.name == "sslcert" && !hasKey && r.ca.value == "" {
		r.ca = r.cert
		r.cert = parameter{}
	}
}

// protection returns the least mode that a connection gets, for comparing two URLs.
func (r tlsRequest) protection() tlsMode {
	mode := cmp.Or(r.mode, tlsPrefer)
	verifiesByCA := r.ca.value != "" && (r.mode == tlsUnstated || r.mode == tlsRequire)
	if verifiesByCA {
		return tlsVerifyCA
	}
	return mode
}
