package database

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"os"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

// postgresFiles holds the content of the files for TLS. pgx would read them too, but not as Windows saves them. A field
// is nil if that file is left to pgx.
type postgresFiles struct {
	roots        *x509.CertPool
	certificates []tls.Certificate
}

// setPostgresTLS writes the request into the query for pgx, and reads its files.
func setPostgresTLS(query url.Values, request tlsRequest) (files postgresFiles, err error) {
	// Whoever names a CA wants the server verified, but the default mode would ignore the CA.
	if request.mode == tlsUnstated && request.ca.value != "" && os.Getenv("PGSSLMODE") == "" {
		request.mode = tlsVerifyCA
	}
	if request.mode != tlsUnstated {
		query.Set("sslmode", postgresModes[request.mode])
	}

	switch ca := orVariable(request.ca, "PGSSLROOTCERT", query); ca.value {
	case "":
	case "system":
		query.Set("sslrootcert", ca.value)
	default:
		query.Set("sslrootcert", "") // An empty value keeps pgx from reading a file of its own choice.
		if files.roots, err = ca.readRoots(); err != nil {
			return files, err
		}
	}

	files.certificates, err = postgresCertificates(query, request)
	return files, err
}

// postgresCertificates returns the client's certificate. It leaves a key with a passphrase to pgx, and also a pair of
// which pgx must find the other half.
func postgresCertificates(query url.Values, request tlsRequest) ([]tls.Certificate, error) {
	if cmp.Or(query.Get("sslcertmode"), os.Getenv("PGSSLCERTMODE")) == "disable" {
		return nil, nil
	}

	cert, key := orVariable(request.cert, "PGSSLCERT", query), orVariable(request.key, "PGSSLKEY", query)
	mayHavePassphrase := query.Has("sslpassword") || os.Getenv("PGSSLPASSWORD") != "" || usesService(query)
	if cert.value != "" && key.value != "" && !mayHavePassphrase {
		query.Set("sslcert", "")
		query.Set("sslkey", "")
		pair, err := clientCertificate(cert, key)
		return []tls.Certificate{pair}, err
	}

	for name, file := range map[string]parameter{"sslcert": request.cert, "sslkey": request.key} {
		if file.value == "" {
			continue
		}
		query.Set(name, file.value)
		if _, err := file.readFile(); err != nil { // The driver's error would repeat a key that stands in for its path.
			return nil, err
		}
	}
	return nil, nil
}

// orVariable returns p, or else the file that libpq's variable names. The variable is left to pgx if a service file may
// override it, or if the file is missing, which is no error for a socket.
func orVariable(p parameter, variable string, query url.Values) parameter {
	path := os.Getenv(variable)
	if _, err := os.Stat(path); p.value != "" || err != nil || usesService(query) {
		return p
	}
	return parameter{name: "default from " + variable, value: path}
}

func usesService(query url.Values) bool { return query.Has("service") || os.Getenv("PGSERVICE") != "" }

// addTo gives the files to each way to connect that pgx has planned.
func (f postgresFiles) addTo(cfg *pgconn.Config) {
	first := &pgconn.FallbackConfig{Host: cfg.Host, TLSConfig: cfg.TLSConfig}
	ways := append([]*pgconn.FallbackConfig{first}, cfg.Fallbacks...)
	for _, way := range ways {
		c := way.TLSConfig
		if c == nil {
			continue
		}
		if f.certificates != nil {
			c.Certificates = f.certificates
		}
		if f.roots == nil {
			continue
		}
		c.RootCAs = f.roots

		// As in libpq, a CA turns sslmode=require into verify-ca. The modes prefer and allow ignore it.
		isOptional := slices.ContainsFunc(ways, func(other *pgconn.FallbackConfig) bool {
			return other.Host == way.Host && other.TLSConfig == nil
		})
		if c.InsecureSkipVerify && !isOptional {
			c.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state, f.roots) }
		}
	}
}
