package sqlstore

import (
	"cmp"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
	"rescind/token/signing"
)

// advisedPool is the size of the pool in docs/library/database.md.
const advisedPool = 4

// benchDatabase is an empty database for a benchmark.
type benchDatabase struct {
	*sqltest.Database
	url string // This address is one round trip away.
}

// benchEachServer runs a benchmark on each dialect, at the given distance.
func benchEachServer(b *testing.B, roundTrip time.Duration, bench func(*testing.B, benchDatabase)) {
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		b.Run(string(kind), func(b *testing.B) {
			d := benchDatabase{Database: sqltest.New(b, kind)}
			d.url = d.URL()
			if roundTrip > 0 {
				link := must(netfault.NewLink(netfault.Config{To: d.Server.Addr, Delay: roundTrip / 2}))(b)
				b.Cleanup(link.Close)
				d.url = strings.Replace(d.url, d.Server.Addr, link.Addr(), 1)
			}
			bench(b, d)
		})
	}
}

func (d benchDatabase) pool(b *testing.B) *sql.DB {
	db := poolOf(b, d.url)
	db.SetMaxOpenConns(advisedPool)
	db.SetMaxIdleConns(advisedPool)
	return db
}

func (d benchDatabase) guard(b *testing.B) *guard.Guard {
	g, _, err := openGuard(b, d.pool(b), "RESCIND_GOSSIP_BIND=127.0.0.1:0")
	return must(g, err)(b)
}

// plainInserts returns a call that does the job of a one-time use by hand, in one round trip.
func (d benchDatabase) plainInserts(b *testing.B) func(int) error {
	db := d.pool(b)
	must(db.Exec("CREATE TABLE used (id varchar(64) PRIMARY KEY, expires bigint NOT NULL)"))(b)
	text := "INSERT INTO used VALUES (?, ?)"
	if d.Server.Kind == sqltest.Postgres {
		text = "INSERT INTO used VALUES ($1, $2)"
	}
	insert := must(db.Prepare(text))(b)
	return func(int) error {
		_, err := insert.Exec(rand.Text(), time.Now().Unix())
		return err
	}
}

// timeCalls makes the calls 0 to count-1 from several goroutines, and returns how long they take together.
func timeCalls(b *testing.B, count, callers int, call func(i int) error) time.Duration {
	var next atomic.Int64
	errs := make([]error, callers)
	began := time.Now()
	atOnce(callers, func(caller int) {
		for i := int(next.Add(1)) - 1; i < count && errs[caller] == nil; i = int(next.Add(1)) - 1 {
			errs[caller] = call(i)
		}
	})
	return must(time.Since(began), cmp.Or(errs...))(b)
}

// compare times count calls, and as many of the baseline, in each iteration. prepare is not timed. It reports the
// fastest iteration of each, because other load only adds time.
func compare(b *testing.B, count, callers int, prepare func() func(int) error, baseline func(int) error) {
	var own, base []time.Duration
	for b.Loop() {
		own = append(own, timeCalls(b, count, callers, prepare()))
		base = append(base, timeCalls(b, count, callers, baseline))
	}
	b.ReportMetric(float64(slices.Min(own))/float64(count), "ns/op")
	b.ReportMetric(float64(slices.Min(base))/float64(count), "baseline-ns/op")
	b.ReportMetric(float64(slices.Min(own))/float64(slices.Min(base)), "ratio")
}

// issuingServer is a server that issues tokens.
type issuingServer struct {
	url    string
	client *http.Client
}

func (d benchDatabase) server(b *testing.B, args ...string) issuingServer {
	urlFile, keysFile := filepath.Join(b.TempDir(), "url"), filepath.Join(b.TempDir(), "issuer.jwks")
	fixtures.ReplaceFile(b, urlFile, d.url)
	must(0, must(signing.Generate())(b).Save(keysFile))(b)
	s := serve(b, urlFile, append(args, "--gossip.off=false", "--gossip.bind=127.0.0.1:0",
		"--issuer.url=https://auth.example", "--issuer.audience=api", "--issuer.keys-file", keysFile)...)

	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	b.Cleanup(transport.CloseIdleConnections)
	return issuingServer{url: "http://" + s.Addr().String(), client: &http.Client{Transport: transport}}
}

// issued holds the tokens in a server's answer.
type issued struct {
	Link    string `json:"token"`
	Refresh string `json:"refresh_token"`
}

// post sends JSON with a bearer token, or a form without one.
func (s issuingServer) post(path, bearer, body string) (tokens issued, _ error) {
	request, err := http.NewRequest(http.MethodPost, s.url+path, strings.NewReader(body))
	if err != nil {
		return tokens, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if bearer != "" {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Authorization", "Bearer "+bearer)
	}

	answer, err := s.client.Do(request)
	if err != nil {
		return tokens, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		return tokens, fmt.Errorf("%s answers %d: %s %v", path, answer.StatusCode, text, err)
	}
	return tokens, json.Unmarshal(text, &tokens)
}

// issue gets tokens for count new users.
func (s issuingServer) issue(b *testing.B, count int, path, fields string) []issued {
	all := make([]issued, count)
	timeCalls(b, count, 8, func(i int) (err error) {
		all[i], err = s.post(path, adminToken, `{"sub":"`+rand.Text()+`"`+fields+`}`)
		return err
	})
	return all
}
