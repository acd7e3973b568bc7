package admin

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/access"
	"rescind/internal/server/wire"
	"rescind/internal/storage/backup"
)

const (
	octets     = "application/octet-stream"
	BackupPath = "/v1/backup"
)

// GetBackup streams a backup of all revocations. If the backup fails partway, GetBackup aborts the connection,
// because the status has already been sent. A truncated file is not a valid backup.
func (e *Endpoints) GetBackup(w http.ResponseWriter, r *http.Request) error {
	// A follower may still hold the last copy of the list, so its Backup decides.
	if st := e.Node.Status(); !st.Ready && st.Follows == nil {
		problem.NotReady.Write(w, problem.NotReady.Detail)
		return nil
	}
	w.Header().Set("Content-Type", octets)
	w.Header().Set("Content-Disposition", `attachment; filename="revocations.rescind"`)
	control := http.NewResponseController(w)
	records, err := e.Node.Backup(r.Context(), slowWriter{w, control})
	if errors.Is(err, rescind.ErrNotReady) || errors.Is(err, rescind.ErrClosed) { // nothing has been written
		w.Header().Del("Content-Disposition")
		return err
	}
	if err != nil {
		e.Log.LogAttrs(r.Context(), slog.LevelWarn, "backup aborted",
			slog.String("endpoint", BackupPath), slog.Any("error", err))
		panic(http.ErrAbortHandler)
	}
	e.Log.LogAttrs(r.Context(), slog.LevelInfo, "backup", slog.String("endpoint", BackupPath),
		slog.String("caller", access.CallerOf(r)), slog.Int("revocations", records))
	return nil
}

// maxDiscarded limits how much of a refused file the node reads. It is the size of about 33 million revocations.
const maxDiscarded = 1 << 30

// PostBackup merges the backup in the request body into the node's revocations.
func (e *Endpoints) PostBackup(w http.ResponseWriter, r *http.Request) error {
	if e.Member == nil {
		problem.NotHere.Write(w, "this node stores no revocations; restore the backup at a member")
		return nil
	}
	restore := e.Member.Restore
	retired := r.URL.Query().Get("allow_retired_key") == "true"
	if retired {
		restore = e.Member.RestoreRetired
	}
	if err := wire.CheckType(r.Header, octets); err != nil {
		return err
	}
	control := http.NewResponseController(w)
	body := slowReader{r.Body, control}
	done, err := restore(r.Context(), body)
	if err != nil { // A client that is still sending would get a reset connection in place of the answer.
		_, _ = io.CopyN(io.Discard, body, maxDiscarded)
	}
	control.SetWriteDeadline(time.Now().Add(bulkIdle))
	if err != nil {
		return refusedBackup(err)
	}
	e.Log.LogAttrs(r.Context(), slog.LevelInfo, "restored a backup", slog.String("endpoint", BackupPath),
		slog.String("caller", access.CallerOf(r)), slog.Int("revocations", done.Records),
		slog.Bool("allow_retired_key", retired), slog.Bool("from_follower", done.FromFollower))
	wire.Write(w, http.StatusOK, RestoreResult{done.Taken, done.Records, done.Lapsed, done.FromFollower})
	return nil
}

// RestoreResult is the response of POST /v1/restore.
type RestoreResult struct {
	Taken   time.Time `json:"taken"`
	Records int       `json:"records"`
	Lapsed  int       `json:"lapsed"` // the records that were skipped because they had expired

	FromFollower bool `json:"from_follower,omitempty"`
}

// refusedBackup distinguishes an invalid file from a node that cannot accept the file.
func refusedBackup(err error) error {
	if errors.Is(err, rescind.ErrUnconfirmed) {
		return problem.ErrNotConfirmed
	}
	if errors.Is(err, backup.ErrRetired) {
		return &problem.Error{Kind: problem.Malformed, Detail: backup.ErrRetired.Error()}
	}
	for _, wrong := range []error{
		backup.ErrVersion, backup.ErrFormat, backup.ErrOtherCluster, backup.ErrTruncated, backup.ErrForged,
	} {
		if errors.Is(err, wrong) {
			return &problem.Error{
				Kind: problem.Malformed, Detail: wrong.Error() +
					"; the records before the error were authentic and have been merged, which is harmless",
			}
		}
	}
	return err
}

// slowWriter and slowReader renew the deadline bulkIdle for each write and read, so a transfer may take longer.
type slowWriter struct {
	io.Writer
	control *http.ResponseController
}

func (w slowWriter) Write(p []byte) (int, error) {
	w.control.SetWriteDeadline(time.Now().Add(bulkIdle)) // A writer without deadlines needs no extension.
	return w.Writer.Write(p)
}

type slowReader struct {
	io.Reader
	control *http.ResponseController
}

func (r slowReader) Read(p []byte) (int, error) {
	r.control.SetReadDeadline(time.Now().Add(bulkIdle))
	return r.Reader.Read(p)
}
