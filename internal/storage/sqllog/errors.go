package sqllog

import (
	"context"
	"errors"
	"fmt"

	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqldb"
)

const (
	errNotReadBack = sqldb.PermanentError("this replica cannot read the row that it has written; send all statements " +
		"to one primary, and give the role the rights listed in docs/library/database.md")

	errOtherKey = sqldb.PermanentError("the database holds the revocations of a cluster with this name and another " +
		"key; use the key of its other replicas, or none if they have none. Another application, or one whose key is " +
		"lost, needs its own RESCIND_CLUSTER_NAME. " + newNameCosts)

	errReplaced = sqldb.PermanentError("the database holds another list under this name, as after the restore of " +
		"another database's dump, so this replica answers no check. Restart it to join that list. That gives up the " +
		"logouts of the former list, so if those matter, restore the former list instead")

	errNewerKey = sqldb.PermanentError("another replica uses a newer cluster key; restart this replica with the latest " +
		"key file")

	errIncomplete = sqldb.PermanentError("the list may be incomplete, because rows of rescind_log are missing, damaged " +
		"or hidden from this role; start a further replica, which repairs the table or names the fault, and try again")

	errDamaged = sqldb.PermanentError("a row cannot be decrypted, and no running replica holds its logouts; restore " +
		"the table, or delete the row and then end all tokens with " + endAllTokens)

	errGap = sqldb.PermanentError("rows were deleted from rescind_log, and no running replica holds their logouts; " +
		"restore the table, or end all tokens with " + endAllTokens)
)

const endAllTokens = "'rescind revoke --scope iss --database URL'"

const newNameCosts = "A new name starts an empty list, which logs all users out, and has none of the suspensions"

var errNewerFormat = fmt.Errorf("%w: %w",
	sqldb.PermanentError("the tables rescind_* have a newer format"), durable.ErrFormat)

var errNoClusterRow = errors.New("rescind_clusters lacks the row of this list")

// These errors say why a replica has no lease.
var (
	errNotReading   = errors.New("this replica has not loaded its list yet, or has stopped")
	errUnregistered = errors.New("logouts may not wait for this replica, because it cannot renew its registration")
)

// NeedsOperator reports whether err is more than a database that is slow or unreachable.
func NeedsOperator(err error) bool { return sqldb.NeedsOperator(err) }

// blameRowSecurity replaces err, which has failed a start, if row-level security hides the tables. Hidden tables look
// like a lost key, lost rows or missing rights, and the advice for those would be useless or harmful.
func blameRowSecurity(ctx context.Context, db database, err error) error {
	if !NeedsOperator(err) {
		return err
	}
	if hidden := db.CheckVisible(ctx, LogTables, KeyTable, SettingsTable); errors.Is(hidden, sqldb.ErrHidden) {
		return hidden
	}
	return err
}
