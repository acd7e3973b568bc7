package database

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// parameter is one name=value of a URL, decoded.
type parameter struct {
	name  string
	value string
}

// parameters holds the parameters of a URL that nobody has taken yet, in their order.
type parameters struct {
	remaining []parameter

	// mayHoldPassword is true if a password with an unencoded ? or & may have spilled into the parameters.
	mayHoldPassword bool
}

// parseParameters splits a query. keepsPlus says that a plus sign stands for itself, as in libpq and pgx, and not for a
// blank.
func parseParameters(rawQuery string, keepsPlus bool) (*parameters, error) {
	unescape := url.QueryUnescape
	if keepsPlus {
		unescape = url.PathUnescape
	}

	params := &parameters{mayHoldPassword: strings.Contains(rawQuery, "@")}
	for pair := range strings.SplitSeq(rawQuery, "&") {
		rawName, rawValue, hasValue := strings.Cut(pair, "=")
		name, nameErr := unescape(rawName)
		value, valueErr := unescape(rawValue)
		// After a wrong separator, a value could swallow the parameter that asks for TLS.
		if nameErr != nil || valueErr != nil || wrongSeparator.MatchString(pair) {
			return nil, errors.New("the URL's parameters are malformed; separate them with &, and percent-encode their " +
				"values")
		}
		if pair != "" {
			params.remaining = append(params.remaining, parameter{name: name, value: value})
			params.mayHoldPassword = params.mayHoldPassword || !hasValue
		}
	}
	return params, nil
}

var wrongSeparator = regexp.MustCompile(`;|\?[\w-]+=|(?i:[, ](ssl|tls)[\w-]*=)`)

var wordSeparators = strings.NewReplacer("_", "", "-", "")

// fold makes the spellings of a word equal. Clients write ssl_mode, ssl-mode, sslMode and sslmode.
func fold(word string) string { return strings.ToLower(wordSeparators.Replace(word)) }

// isOneOf reports whether the parameter has one of the names, in any spelling. A name may end in *.
func (p parameter) isOneOf(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		matches, _ := path.Match(fold(name), fold(p.name))
		return matches
	})
}

// takeAll removes and returns the parameters with these names.
func (params *parameters) takeAll(names ...string) []parameter {
	var taken, remaining []parameter
	for _, p := range params.remaining {
		if p.isOneOf(names) {
			taken = append(taken, p)
		} else {
			remaining = append(remaining, p)
		}
	}
	params.remaining = remaining
	return taken
}

// take removes the parameters with these names, and returns the first that has a value, or the zero parameter.
func (params *parameters) take(names ...string) parameter {
	for _, p := range params.takeAll(names...) {
		if p.value != "" {
			return p
		}
	}
	return parameter{}
}

// takeSocket returns the path of a Unix socket, or "".
func (params *parameters) takeSocket() string {
	socket := params.take("socket", "unix_sock", "unix_socket", "socketPath", "localSocket")
	return strings.Trim(socket.value, "()") // Prisma allows parentheses around the path.
}

// clientParameters configure the pool or the client of another program. They change neither where a connection goes nor
// how it is protected, and Rescind's own statements do not depend on them.
var clientParameters = strings.Fields(strings.Join([]string{
	// Rails, Django and SQLAlchemy:
	`adapter advisory_locks async_fallback atomic_requests checkout_timeout conn_health_checks conn_max_age
	disable_server_side_cursors migrations_paths prepared_statement* prepare_threshold reaping_frequency reconnect
	statement_limit use_unicode binary_prefix local_infile command_timeout max_overflow`,
	// Doctrine, Prisma, sqlx, Supabase, ClearDB and golang-migrate:
	`serverVersion connection_limit max_connection* max_idle* pgbouncer socket_timeout statement_cache_* supa
	workaround x-migrations-* x-multi-statement* x-no-lock x-statement-timeout`,
	// node-postgres and mysql2:
	`bigNumberStrings dateStrings decimalNumbers enableKeepAlive idleTimeoutMillis connectionTimeoutMillis
	multipleStatements namedPlaceholders query_timeout queueLimit supportBigNumbers waitForConnections`,
	// JDBC:
	`allowMultiQueries allowPublicKeyRetrieval autoReconnect cachePrepStmts characterEncoding connectionTimeZone
	createDatabaseIfNotExist loginTimeout prepStmtCache* reWriteBatched* serverTimezone stringtype tcpKeepAlive
	useLegacyDatetimeCode useServerPrepStmts zeroDateTimeBehavior`,
	// pgx, lib/pq and go-sql-driver:
	`binary_parameters description_cache_capacity interpolateParams loc maxAllowedPacket multiStatements parseTime`,
	// libpq, and several of the others:
	`charset collation compress encoding fallback_application_name idle_timeout keepalive* pool* read_timeout
	sslcompression timeout write_timeout`,
}, " "))

// cures says what to write in place of a parameter that Rescind cannot apply. The first row that fits counts.
var cures = []struct {
	names []string
	cure  string
}{
	{
		names: []string{"sslidentity", "clientCertificateKeyStore*", "keyStore*"},
		cure:  "convert the client's certificate and key to PEM, and name those files with sslcert and sslkey",
	},
	{
		names: []string{"trustCertificateKeyStore*", "trustStore*", "ssl_capath"},
		cure:  "save the CA's certificates in one PEM file, and name that file with sslrootcert",
	},
	{
		names: []string{"cloudSqlInstance", "socketFactory*"},
		cure:  "remove it, and name the instance's socket with host=/cloudsql/PROJECT:REGION:INSTANCE",
	},
	{
		names: []string{"user", "password", "pwd"},
		cure:  "write the login before the host, as in user:password@host",
	},
	{
		names: []string{"*ssl*", "*tls*"},
		cure:  "remove it, and describe TLS with sslmode, sslrootcert, sslcert and sslkey",
	},
}

var plainName = regexp.MustCompile(`^[A-Za-z][\w.\[\]-]{0,63}$`)

// refuseRest returns an error for each remaining parameter, unless it only configures another client. generalCure is
// for those that have no cure of their own.
func (params *parameters) refuseRest(generalCure string) error {
	params.takeAll(clientParameters...)
	var errs []error
	for _, p := range params.remaining {
		if params.mayHoldPassword || !plainName.MatchString(p.name) {
			return errors.New("the URL has an unknown parameter, which may be a part of the password; percent-encode " +
				"special characters in the password and in the parameters")
		}
		errs = append(errs, fmt.Errorf("the URL has the unknown parameter %s; %s", p.name, p.cure(generalCure)))
	}
	return errors.Join(errs...)
}

func (p parameter) cure(general string) string {
	for _, row := range cures {
		if p.isOneOf(row.names) {
			return row.cure
		}
	}
	return general
}
