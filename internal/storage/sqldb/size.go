package sqldb

import (
	"database/sql"
	"database/sql/driver"
	"reflect"
)

// PgxpoolSize returns how many connections the pgxpool behind db may open, or 0 if db has none. The statistics of db do
// not show that limit. This package imports no driver, so it goes by the names of the fields.
func PgxpoolSize(db *sql.DB) int {
	connector := reflect.ValueOf(db).Elem().FieldByName("connector")
	pgx := findStruct[driver.Connector](connector, "github.com/jackc/pgx/v5/stdlib", maxWrappers)
	size := fieldOf(fieldOf(pgx, "pool"), "maxConns")
	if !size.CanInt() {
		return 0
	}
	return int(size.Int())
}

// fieldOf returns a field of the struct that v is or points to, or the zero Value.
func fieldOf(v reflect.Value, name string) reflect.Value {
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return v.FieldByName(name)
}
