package database

import (
	"cmp"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"rescind/internal/wiring/dburl"
)

func mysqlConnector(u dburl.URL, params *parameters, request tlsRequest) (driver.Connector, error) {
	cfg := mysql.NewConfig()
	cfg.Timeout = connectTimeout
	cfg.Logger = &mysql.NopLogger{}
	cfg.DBName = u.Database
	cfg.User = u.User.Username()
	cfg.Passwd, _ = u.User.Password()
	if u.User == nil { // JDBC gives the login as parameters.
		cfg.User = params.take("user").value
		cfg.Passwd = params.take("password").value
	}
	host := setMySQLAddress(cfg, u, params)
	if err := allowCleartext(cfg, params, &request); err != nil {
		return nil, err
	}

	params.takeAll("connect_timeout", "timezone") // Rescind has its own timeout, and stores no dates.
	// The server names the method by which a user logs in.
	params.takeAll("auth_plugin", "default_auth", "defaultAuthenticationPlugin")
	if err := takeConsistency(cfg, params); err != nil {
		return nil, err
	}
	if err := params.refuseRest("remove it"); err != nil {
		return nil, err
	}
	switch {
	case cfg.DBName == "":
		return nil, errors.New("the URL names no database; add its name, as in mysql://user:password@host/name")
	case strings.Contains(u.Host, ","):
		return nil, errors.New("the URL names several MySQL servers; name only the primary, or a proxy in front of it")
	}

	var err error
	if cfg.TLS, err = mysqlTLS(request, host); err != nil {
		return nil, err
	}
	cfg.AllowFallbackToPlaintext = request.mode < tlsRequire && request.ca.value == "" && request.cert.value == ""
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, fmt.Errorf("the URL is invalid: %w", err)
	}
	return connector, nil
}

// plainValue matches a value that is safe in a SET statement. The driver's own DSNs quote a word.
var plainValue = regexp.MustCompile(`^(\w+|'\w+')$`)

// takeConsistency applies the variables with which a node of a cluster waits for the commits of the others.
func takeConsistency(cfg *mysql.Config, params *parameters) error {
	cfg.Params = map[string]string{}
	for _, name := range []string{"wsrep_sync_wait", "group_replication_consistency"} {
		value := params.take(name).value
		if value == "" {
			continue
		}
		if !plainValue.MatchString(value) {
			return fmt.Errorf("the URL's %s must be a number or one word", name)
		}
		if _, err := strconv.Atoi(value); err != nil {
			value = "'" + strings.Trim(value, "'") + "'"
		}
		cfg.Params[name] = value
	}
	return nil
}

// allowCleartext lets the server ask for the password itself, as logins by IAM, PAM and LDAP do, if the URL says so.
// Over TCP, the connection then requires TLS.
func allowCleartext(cfg *mysql.Config, params *parameters, request *tlsRequest) (err error) {
	p := params.take("allowCleartextPasswords", "enable_cleartext_plugin")
	if p.value == "" {
		return nil
	}
	if cfg.AllowCleartextPasswords, err = p.isOn(); err != nil {
		return err
	}
	if !cfg.AllowCleartextPasswords || cfg.Net == "unix" {
		return nil
	}

	if request.disabledBy != "" {
		return fmt.Errorf("the URL's %s needs TLS, but its %s turns TLS off; remove one of them", p.name, request.disabledBy)
	}
	request.ask(p, tlsRequire)
	return nil
}

// setMySQLAddress sets the server's address, and returns the host that the server's certificate should name.
func setMySQLAddress(cfg *mysql.Config, u dburl.URL, params *parameters) (host string) {
	written := url.URL{Host: u.Host}
	host = written.Hostname()
	port := cmp.Or(params.take("port").value, written.Port(), "3306")
	socket := cmp.Or(params.takeSocket(), u.Socket)
	if given := params.take("host").value; strings.HasPrefix(given, "/") {
		socket = given
	} else if given != "" {
		host = given
	}

	if socket != "" {
		cfg.Net = "unix"
		cfg.Addr = socket
		return cmp.Or(host, "localhost")
	}
	host = cmp.Or(host, "127.0.0.1")
	cfg.Net = "tcp"
	cfg.Addr = net.JoinHostPort(host, port)
	return host
}

// mysqlTLS returns the TLS settings, or nil if TLS is off. A CA makes every other mode verify the server.
func mysqlTLS(request tlsRequest, host string) (*tls.Config, error) {
	if request.mode == tlsDisable {
		return nil, nil
	}
	cfg := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if request.cert.value != "" || request.key.value != "" {
		pair, err := clientCertificate(request.cert, request.key)
		if err != nil {
			return nil, err
		}
		cfg.Certificates = []tls.Certificate{pair}
	}

	switch request.ca.value {
	case "":
		// Anybody can get a certificate from a public CA, so tlsVerifyCA checks the host too.
		cfg.InsecureSkipVerify = request.mode < tlsVerifyCA // #nosec G402 -- the URL asks for no verification
		return cfg, nil
	case "system":
		return cfg, nil
	}
	var err error
	if cfg.RootCAs, err = request.ca.readRoots(); err != nil {
		return nil, err
	}
	if request.mode == tlsVerifyCA || (request.allowsAnyHost && request.mode != tlsVerifyFull) {
		cfg.InsecureSkipVerify = true // #nosec G402 -- VerifyConnection verifies the chain
		cfg.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state, cfg.RootCAs) }
	}
	return cfg, nil
}
