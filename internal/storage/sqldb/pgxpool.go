package sqldb

import (
	"database/sql"
	"database/sql/driver"
	"reflect"
)

// pgxpool is the pgxpool behind a *sql.DB, whose statistics show neither its limit nor its other users. This package
// imports no driver, so it goes by the names of fields and methods.
type pgxpool struct {
	pool any // This is the *pgxpool.Pool.
	size int
}

// pgxpoolOf returns nil if db has no pgxpool.
func pgxpoolOf(db *sql.DB) *pgxpool {
	connector := fieldOf(reflect.ValueOf(db), "connector")
	pgx := findStruct[driver.Connector](connector, "github.com/jackc/pgx/v5/stdlib", maxWrappers)
	pool := fieldOf(pgx, "pool")
	size := fieldOf(pool, "maxConns")
	if !size.CanInt() || pool.Kind() != reflect.Pointer {
		return nil
	}

	callable := reflect.NewAt(pool.Type().Elem(), pool.UnsafePointer()) // The value of a private field has no methods.
	return &pgxpool{pool: callable.Interface(), size: int(size.Int())}
}

// PgxpoolSize returns how many connections the pgxpool behind db may open, or 0 if db has none.
func PgxpoolSize(db *sql.DB) int {
	if p := pgxpoolOf(db); p != nil {
		return p.size
	}
	return 0
}

func (p *pgxpool) usage() usage {
	type statistics interface {
		TotalConns() int32
		IdleConns() int32
	}
	stats, ok := reflect.ValueOf(p.pool).MethodByName("Stat").Call(nil)[0].Interface().(statistics)
	if !ok {
		return usage{limit: p.size}
	}
	return usage{limit: p.size, open: int(stats.TotalConns()), inUse: int(stats.TotalConns() - stats.IdleConns())}
}

// fieldOf returns a field of the struct that v is or points to, or the zero Value.
func fieldOf(v reflect.Value, name string) reflect.Value {
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return v.FieldByName(name)
}
