package sqllog

import (
	"context"
	"errors"

	"rescind/internal/base/retry"
	"rescind/internal/storage/sqldb"
)

// A new list would lift the suspensions of the former one, so no replica starts on a log that somebody has emptied.
//
// A replica records its settings only after it has read its hello back, and no compaction deletes the log's highest
// row. So a log without rows has been emptied if the list has settings. The rows of the other tables prove nothing,
// because a first start writes them before its hello, and may crash in between.

const errEmptied = sqldb.PermanentError("all rows of this list were deleted from rescind_log, and no running replica " +
	"holds its logouts and suspensions; restore the table, or end all tokens with " + endAllTokens + " and repeat the " +
	"suspensions")

// checkEmptyLog is for a start that has read a log without rows. It returns errEmptied if the log has been emptied, and
// no running replica begins to write it back within Config.EmptyWait. It appends nothing, so that the next start fails
// too, and a restore meets no row.
func (l *Log) checkEmptyLog(ctx context.Context) error {
	settings, err := readAllSettings(ctx, l.db)
	if errors.Is(err, sqldb.ErrNoTable) || NeedsOperator(err) { // A replica works without that table.
		return nil
	}
	if err != nil || len(settings) == 0 {
		return err
	}

	// The log is read again after the settings, which may come from another first start.
	deadline := l.cfg.Steady() + l.cfg.EmptyWait
	for {
		isLastRead := l.cfg.Steady() >= deadline
		seen, err := l.pollAndSnapshot(ctx)
		if err != nil || seen.last.seq != 0 {
			return err
		}
		if isLastRead {
			break
		}
		retry.Pause(ctx, min(readEvery, l.cfg.EmptyWait))
	}

	if !l.cfg.EndsAllTokens {
		return errEmptied
	}
	return l.reading.do(ctx, func() error {
		l.reader.missing = 1 // The former rows count as a gap, until CloseGap appends a copy.
		return nil
	})
}
