// Package dburl splits the URL of a database into its parts. It knows the forms in which frameworks, drivers and
// platforms write a server's address, several of which package net/url refuses. What the parameters mean is the
// caller's business.
//
// No error repeats any part of a URL, because a malformed URL does not show where its password is.
package dburl

import (
	"errors"
	"net/url"
	"path"
	"regexp"
	"strings"
)

// URL holds the decoded parts of a database's URL.
type URL struct {
	// Scheme is in lower case. It has neither JDBC's prefix nor the driver's name that SQLAlchemy appends.
	Scheme string

	// IsJDBC says that the URL starts with "jdbc:".
	IsJDBC bool

	// User is nil if the URL has no login before its host.
	User *url.Userinfo

	// Host is a host with an optional port, or several that commas separate. It is empty if the URL names no host.
	Host string

	// Socket is the path that stands in place of the host, or is empty. SocketPort is the port after that path.
	Socket     string
	SocketPort string

	Database string

	// RawQuery holds the parameters as they were written.
	RawQuery string

	// AfterLogin is the text from the host to the end of the URL, as it was written.
	AfterLogin string
}

// These errors complete the sentence "use ...".
var (
	errForm = errors.New("a URL such as postgres://user:password@host/name or mysql://user:password@host/name; " +
		"percent-encode special characters in the password")
	errSQLite = errors.New("PostgreSQL, MySQL or MariaDB; in place of SQLite, set store.kind to disk, " +
		"RESCIND_DATA_DIR to a directory, and RESCIND_CLUSTER_ALONE=true for a single node")
	errUnexpanded = errors.New("the URL itself; the value refers to a variable that nothing has expanded")
	errComment    = errors.New("the URL alone; remove the comment")
	errNamed      = errors.New("the URL alone; remove the name before it, such as DATABASE_URL=")
	errLines      = errors.New("the URL alone, on one line; the value has several lines")
	errQuote      = errors.New("the URL alone; remove the quotation mark before it, and whatever follows the URL")
	errInstance   = errors.New("the path of the socket in place of the name of a Cloud SQL instance: leave the host " +
		"out, and add ?host=/cloudsql/PROJECT:REGION:INSTANCE")
)

var (
	// unexpanded matches a variable of a shell, Kubernetes, Windows or a template. A password may contain a dollar sign,
	// so $NAME counts only as the whole value.
	unexpanded = regexp.MustCompile(`^\$|^%\w+%$|^\{\{|\$\{+ ?[A-Za-z_][\w.:?-]* ?\}|\$\([A-Z][A-Z\d_]+\)`)

	// These match what surrounds a URL in an env file, a script or a file of settings.
	comment = regexp.MustCompile(`(?m)^\s*(#|;|// |-- )|\s#[^@]*$`)
	named   = regexp.MustCompile(`^(?i:export |set |\$env:)?[\w.-]+(\s*=|: )\s*["']?[\w:+.-]+://`)

	schemeForm = regexp.MustCompile(`^[a-z][a-z\d+._-]*$`)

	// goAddress matches tcp(host:port)/name and unix(path)/name, as go-sql-driver and golang-migrate write them.
	goAddress = regexp.MustCompile(`^(?:tcp|unix)\(([^()]*)\)(?:/(.*))?$`)

	hostAndPort   = regexp.MustCompile(`^(\[[^\[\]]+\]|[\pL\d._~-]*)(:\d*)?$`)
	socketAndPort = regexp.MustCompile(`^(.*):(\d+)$`)
	instanceName  = regexp.MustCompile(`^[a-z][\w.:-]*:[a-z][\w-]*:[a-z][\w-]*(:\d+)?$`)
)

// Parse splits a URL. Its error completes the sentence "use ...".
func Parse(text string) (URL, error) {
	var u URL
	rest, isJDBC := strings.CutPrefix(text, "jdbc:")
	scheme, rest, hasScheme := strings.Cut(rest, "://")
	scheme = strings.ToLower(scheme)
	switch {
	case comment.MatchString(text):
		return URL{}, errComment
	case named.MatchString(text):
		return URL{}, errNamed
	case strings.ContainsAny(strings.TrimSpace(text), "\r\n"):
		return URL{}, errLines
	case strings.IndexAny(text, "\"'`") == 0:
		return URL{}, errQuote
	case unexpanded.MatchString(text):
		return URL{}, errUnexpanded
	case strings.HasPrefix(scheme, "sqlite"):
		return URL{}, errSQLite
	case !hasScheme, !schemeForm.MatchString(scheme), hasStrayCharacters(text):
		return URL{}, errForm
	}
	u.IsJDBC = isJDBC
	u.Scheme, _, _ = strings.Cut(scheme, "+")

	location, query, _ := strings.Cut(rest, "?")
	u.RawQuery = query
	u.AfterLogin = rest
	if at := strings.LastIndex(location, "@"); at >= 0 {
		if err := u.setLogin(location[:at]); err != nil {
			return URL{}, err
		}
		location = location[at+1:]
		u.AfterLogin = rest[at+1:]
	}
	if err := u.setLocation(location); err != nil {
		return URL{}, err
	}
	return u, nil
}

// hasStrayCharacters finds a fragment, which would cut off a password or the parameters, and what an editor has added.
func hasStrayCharacters(text string) bool {
	isControl := func(c rune) bool { return c < ' ' || c == 0x7f }
	return strings.Contains(text, "#") || strings.ContainsFunc(text, isControl) || strings.TrimSpace(text) != text
}

func (u *URL) setLogin(login string) error {
	rawUser, rawPassword, hasPassword := strings.Cut(login, ":")
	user, userErr := url.PathUnescape(rawUser)
	password, passwordErr := url.PathUnescape(rawPassword)
	switch {
	case userErr != nil, passwordErr != nil, strings.Contains(login, "/"):
		return errForm
	case hasPassword:
		u.User = url.UserPassword(user, password)
	default:
		u.User = url.User(user)
	}
	return nil
}

// setLocation reads the text between the login and the parameters.
func (u *URL) setLocation(location string) error {
	rawAddress, rawDatabase := splitLocation(location)
	address, addressErr := url.PathUnescape(rawAddress)
	database, databaseErr := url.PathUnescape(rawDatabase)
	if addressErr != nil || databaseErr != nil || strings.ContainsAny(database, "@=") {
		return errForm // With @ or =, the name of the database would hold a part of the password or the parameters.
	}
	u.Database = database

	if strings.HasPrefix(address, "/") {
		u.Socket = address
		if parts := socketAndPort.FindStringSubmatch(address); parts != nil {
			u.Socket = parts[1]
			u.SocketPort = parts[2]
		}
		return nil
	}
	if instanceName.MatchString(address) && u.User != nil {
		return errInstance
	}
	for host := range strings.SplitSeq(address, ",") {
		if !hostAndPort.MatchString(host) {
			return errForm
		}
	}
	u.Host = address
	return nil
}

// splitLocation returns the server's address and the name of the database, both still percent-encoded.
func splitLocation(location string) (address, database string) {
	if parts := goAddress.FindStringSubmatch(location); parts != nil {
		return parts[1], parts[2]
	}
	// Django's helpers and the guides to Cloud SQL write the path of a socket unencoded: /cloudsql/INSTANCE/name.
	if directory, name := path.Split(location); strings.HasPrefix(location, "/") && strings.Trim(directory, "/") != "" {
		return path.Clean(directory), name
	}
	address, database, _ = strings.Cut(location, "/")
	return address, database
}

// Redact returns a URL without its password, which may also be a parameter.
func Redact(text string) string {
	if text == "" {
		return ""
	}
	u, err := Parse(text)
	if err != nil || strings.Contains(u.RawQuery, "@") {
		return "..."
	}

	scheme, _, _ := strings.Cut(text, "://")
	shown := scheme + "://"
	if u.User != nil {
		shown += url.User(u.User.Username()).String()
		if _, hasPassword := u.User.Password(); hasPassword {
			shown += ":xxxxx"
		}
		shown += "@"
	}
	if secretParameter.MatchString(u.RawQuery) {
		location, _, _ := strings.Cut(u.AfterLogin, "?")
		return shown + location + "?..."
	}
	return shown + u.AfterLogin
}

var secretParameter = regexp.MustCompile(`(?i)pass|pwd|secret|token|private`)
