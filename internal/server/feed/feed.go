package feed

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/base/duration"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/recordfmt"
	"rescind/token"
)

// Path is the path that [Serve] handles.
const Path = "/v1/feed"

// Response headers. A node omits a header whose value it does not know.
const (
	// After is the cursor to pass as ?after= in the next request.
	After = "Rescind-After"

	// Bound is the node's maximum staleness, in seconds. A response without it says nothing about staleness, but
	// its records are still valid.
	Bound = "Rescind-Bound"

	// Forget is a time in Unix milliseconds. The reader may drop records that expire before it. Without this
	// header, the reader must keep all records.
	Forget = "Rescind-Forget"

	// MaxLifetime is the members' maximum token lifetime, in seconds. A token that lives longer
	// can outlive its revocation, so readers must refuse it.
	MaxLifetime = "Rescind-Max-Lifetime"

	// LegacyKey is the digest key of release 0.1, in Base64. It is sent while the node holds revocations of that
	// release, and readers must then look tokens up under both keys.
	LegacyKey = "Rescind-Legacy-Key"
)

// AcceptLegacy is the header by which a request states, with the value 1, that the reader uses LegacyKey.
const AcceptLegacy = "Rescind-Accept-Legacy"

// AcceptSuspensions is the header by which a request states, with the value 1, that the reader enforces suspensions.
// A node reports other readers to its operator while a subject is suspended.
const AcceptSuspensions = "Rescind-Accept-Suspensions"

// outdatedFor is how long after its last request a reader without AcceptSuspensions is reported.
const outdatedFor = 2 * MaxWait

// MaxWait is the maximum of the parameter ?wait=.
const MaxWait = 30 * time.Second

// These timeouts limit how long a reader may take for one part of the response, and for all of it. A reader of the
// whole set occupies one of the follow.snapshots slots, for which others may be waiting.
const (
	partTime     = 30 * time.Second
	fullLoadTime = 15 * time.Minute
)

// Node is a node that can be followed. *cluster.Node and *follower.Node implement it.
type Node interface {
	// Feed returns the node's feed and the tokens that readers may present. It returns nil if the node accepts no
	// followers.
	Feed() (feed *follow.Feed, tokens []string)
}

// Serve handles GET /v1/feed?after=&wait= for n. Once the context named closing ends, a waiting reader gets its
// response at once, so that it can continue at another node.
func Serve(w http.ResponseWriter, r *http.Request, n Node, closing context.Context) {
	feed, secrets := n.Feed()
	if feed == nil {
		problem.NotHere.Write(w, "the feed is disabled on this node; set follow.listen to enable it")
		return
	}
	if !slices.ContainsFunc(secrets, func(secret string) bool { return allowed(r, secret) }) {
		w.Header().Set("WWW-Authenticate", `Bearer realm="rescind feed"`)
		problem.Feed.Write(w, problem.Feed.Detail)
		return
	}
	after, wait, err := parse(r.URL.RawQuery)
	if err != nil {
		problem.InvalidField.Write(w, err.Error())
		return
	}
	if r.Header.Get(AcceptSuspensions) != "1" && r.Method != http.MethodHead {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		feed.NoteOutdated("the feed reader at "+host, time.Now().Add(outdatedFor))
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	defer context.AfterFunc(closing, cancel)()
	read := feed.Read
	if r.Header.Get(AcceptLegacy) == "1" {
		read = feed.ReadLegacy
	}
	reading, err := read(ctx, after)
	switch {
	case errors.Is(err, follow.ErrCursor):
		problem.InvalidField.Write(w, "after must be the "+After+" header of an earlier response, or be omitted")
		return
	case errors.Is(err, follow.ErrOtherCluster): // not 400, after which readers start over
		problem.NotReady.Write(w, "the cursor in after comes from "+err.Error()+
			"; use a node of that cluster, or omit after to switch to this cluster")
		return
	case err != nil:
		problem.NotReady.Write(w, err.Error())
		return
	}
	defer reading.Close()
	answer(w, r, reading)
}

func allowed(r *http.Request, secret string) bool {
	shown, err := token.Bearer(r)
	a, b := sha256.Sum256([]byte(shown)), sha256.Sum256([]byte(secret))
	return err == nil && secret != "" && subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

func parse(query string) (after string, wait time.Duration, err error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return "", 0, errors.New("the query can't be parsed")
	}
	for name, v := range values {
		switch {
		case len(v) > 1 || name != "after" && name != "wait":
			return "", 0, errors.New("the only parameters are after and wait, and each may be given once")
		case name == "after":
			after = v[0]
		default:
			if wait, err = duration.Parse(v[0]); err != nil || wait < 0 || wait > MaxWait {
				return "", 0, errors.New("wait must be a duration such as 250ms, at most 30s")
			}
		}
	}
	return after, wait, nil
}

// answer writes the records, followed by their count. A response without the count is incomplete, because a proxy may
// truncate a response without an error.
func answer(w http.ResponseWriter, r *http.Request, reading *follow.Reading) {
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set(After, reading.After)
	if reading.Known {
		h.Set(Bound, strconv.FormatFloat((reading.Bound+time.Millisecond).Seconds(), 'f', 3, 64))
	}
	if reading.ExpiryTime != 0 {
		h.Set(Forget, strconv.FormatInt(int64(reading.ExpiryTime.Add(-rescind.RetentionMargin)), 10))
	}
	if reading.MaxLifetime != 0 {
		h.Set(MaxLifetime, strconv.FormatFloat(reading.MaxLifetime.Seconds(), 'f', -1, 64))
	}
	if reading.LegacyKey != nil {
		h.Set(LegacyKey, base64.StdEncoding.EncodeToString(reading.LegacyKey.Key[:]))
	}
	if r.Method == http.MethodHead {
		return
	}
	control, latest := http.NewResponseController(w), time.Now().Add(fullLoadTime)
	sent, part := uint64(0), []byte(nil)
	for {
		records, err := reading.Next()
		part = part[:0]
		for _, record := range records {
			part = record.Append(part)
		}
		sent += uint64(len(records))
		switch {
		case errors.Is(err, io.EOF):
			end := [recordfmt.Size]byte{}
			binary.BigEndian.PutUint64(end[16:], sent)
			part = append(part, end[:]...)
		case err != nil:
			panic(http.ErrAbortHandler) // the status has been sent
		}
		until := time.Now().Add(partTime)
		if until.After(latest) {
			until = latest
		}
		_ = control.SetWriteDeadline(until) // a test's recorder has none
		if _, failed := w.Write(part); failed != nil || err != nil {
			return
		}
	}
}
