package database

import (
	"cmp"
	"database/sql/driver"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/internal/wiring/dburl"
)

// pgxParameters are the parameters that pgx reads itself, besides those of tls.go.
var pgxParameters = strings.Fields(`application_name channel_binding connect_timeout database dbname
	default_query_exec_mode host krbspn krbsrvname max_protocol_version min_protocol_version options passfile password
	port require_auth service servicefile sslcertmode sslnegotiation sslpassword sslsni target_session_attrs user`)

// pgxChoices are those of pgxParameters whose values are words in lower case.
var pgxChoices = strings.Fields(`channel_binding default_query_exec_mode max_protocol_version min_protocol_version
	require_auth sslcertmode sslnegotiation target_session_attrs`)

var postgresModes = map[tlsMode]string{
	tlsDisable:    "disable",
	tlsAllow:      "allow",
	tlsPrefer:     "prefer",
	tlsRequire:    "require",
	tlsVerifyCA:   "verify-ca",
	tlsVerifyFull: "verify-full",
}

// postgresConnector translates a URL into the one that pgx understands.
func postgresConnector(u dburl.URL, params *parameters, tls tlsRequest) (driver.Connector, error) {
	query := url.Values{"default_query_exec_mode": {"cache_describe"}} // This mode also works behind PgBouncer.
	for _, name := range pgxParameters {
		for _, p := range params.takeAll(name) {
			if slices.Contains(pgxChoices, name) {
				p.value = strings.ToLower(p.value)
			}
			query.Set(name, p.value)
		}
	}
	if attrs := query.Get("target_session_attrs"); attrs == "read-only" || strings.HasSuffix(attrs, "standby") {
		return nil, errors.New("the URL's target_session_attrs asks for a server that refuses writes; set it to read-write")
	}
	takeServerSettings(params, query)
	takeSchema(params, query)
	setSocket(query, cmp.Or(params.takeSocket(), query.Get("host"), u.Socket), u.SocketPort)
	files, err := setPostgresTLS(query, tls)
	if err != nil {
		return nil, err
	}
	if fold(params.take("gssencmode").value) == "require" && tls.mode < tlsRequire {
		return nil, errors.New("the URL's gssencmode asks for GSSAPI encryption, which Rescind lacks; replace it with " +
			"sslmode=verify-full")
	}
	if err := params.refuseRest("remove it, or pass a setting of the server as options=-c%20NAME%3DVALUE"); err != nil {
		return nil, err
	}

	translated := url.URL{
		Scheme:   "postgres",
		User:     u.User,
		Host:     u.Host,
		Path:     "/" + u.Database,
		RawQuery: strings.ReplaceAll(query.Encode(), "+", "%20"),
	}
	cfg, err := pgx.ParseConfig(translated.String())
	if err != nil {
		return nil, fmt.Errorf("the URL has an invalid parameter: %s", withoutURL(err))
	}
	files.addTo(&cfg.Config)
	cfg.ConnectTimeout = cmp.Or(cfg.ConnectTimeout, connectTimeout)
	return stdlib.GetConnector(*cfg), nil
}

// withoutURL returns the text of an error of pgx.ParseConfig, which quotes the URL.
func withoutURL(err error) string {
	parseErr, ok := errors.AsType[*pgconn.ParseConfigError](err)
	if !ok {
		return "pgx refuses it"
	}
	parseErr.ConnString = ""
	return strings.TrimPrefix(parseErr.Error(), "cannot parse ``: ")
}

func takeSchema(params *parameters, query url.Values) {
	searchPath := params.take("schema_search_path", "currentSchema").value
	if schema := params.take("schema").value; schema != "" && schema != "public" {
		searchPath = pgx.Identifier{schema}.Sanitize() // Prisma's schema keeps its case.
	}
	if searchPath != "" && searchPath != "public" {
		query.Set("search_path", searchPath)
	}
}

// setSocket names a socket as libpq does, by its directory and port. pg8000 names the socket's own file instead.
func setSocket(query url.Values, socket, port string) {
	if socket == "" {
		return
	}
	if portOfFile, isFile := strings.CutPrefix(path.Base(socket), ".s.PGSQL."); isFile {
		socket = path.Dir(socket)
		port = portOfFile
	}
	query.Set("host", socket)
	if port != "" {
		query.Set("port", port)
	}
}
