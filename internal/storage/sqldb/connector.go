package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"reflect"
)

// An extra connection is opened as the application's pool opens its own, with the same settings and hooks, but takes no
// place in that pool. Neither database/sql nor pgxpool offers that, so this file reads their private fields.

var (
	errNoConnector = errors.New("the pool's connector is unknown")
	errRejected    = errors.New("a hook of the pgxpool rejects the connection")
)

// openExtra opens an extra connection. Its error may hold the password.
func (p *connections) openExtra(ctx context.Context) (loan, error) {
	connector := p.connector()
	if connector == nil {
		return loan{}, errNoConnector
	}

	own := sql.OpenDB(struct{ driver.Connector }{connector}) // The struct hides a connector's method Close.
	conn, err := own.Conn(ctx)
	if err != nil {
		_ = own.Close() // It has no connection that could fail to close.
		return loan{}, err
	}
	return p.newLoan(conn, own), nil
}

// connector returns a connector that goes past the pool, or nil.
func (p *connections) connector() driver.Connector {
	field := unlocked(fieldOf(reflect.ValueOf(p.db), "connector"))
	if p.native != nil {
		field = p.native.bypass(findStruct[driver.Connector](field, "github.com/jackc/pgx/v5/stdlib", maxWrappers))
	}
	if !field.IsValid() {
		return nil
	}
	connector, _ := reflect.TypeAssert[driver.Connector](field)
	return connector
}

// bypass returns a connector of the same type as pooled, which belongs to package stdlib. The result dials by itself.
// It is the zero Value if this version of pgx has other fields.
func (p *pgxpool) bypass(pooled reflect.Value) reflect.Value {
	pool := reflect.ValueOf(p.pool)
	config := pool.MethodByName("Config").Call(nil)[0] // This is a deep copy, which BeforeConnect may change.
	direct := reflect.New(pooled.Type()).Elem()
	set := func(name string, value reflect.Value) bool {
		field := unlocked(direct.FieldByName(name))
		if !field.IsValid() || !value.IsValid() || !value.Type().AssignableTo(field.Type()) {
			return false
		}
		field.Set(value)
		return true
	}
	setHooks := func(name string, hooks ...string) bool {
		field := direct.FieldByName(name)
		return field.Kind() == reflect.Func && set(name, chainHooks(field.Type(), config, hooks))
	}

	prepare := "PrepareConn"
	if hook := fieldOf(config, prepare); !hook.IsValid() || hook.IsZero() {
		prepare = "BeforeAcquire"
	}

	hasSettings := set("ConnConfig", reflect.Indirect(fieldOf(config, "ConnConfig")))
	hasHooks := setHooks("BeforeConnect", "BeforeConnect") &&
		setHooks("AfterConnect", "AfterConnect", prepare) &&
		setHooks("ResetSession")
	dials := !direct.FieldByName("connect").IsValid() || // Earlier versions of pgx dial with ConnConfig.
		set("connect", unlocked(fieldOf(pool, "connect")))
	if !hasSettings || !hasHooks || !dials {
		return reflect.Value{}
	}
	return direct
}

// chainHooks returns a function of the given type, whose only result is an error. It calls the named hooks of a
// pgxpool.Config with its own arguments, until one of them returns an error or false.
func chainHooks(signature reflect.Type, config reflect.Value, names []string) reflect.Value {
	call := func(args []reflect.Value) (err error) {
		for _, name := range names {
			hook := fieldOf(config, name)
			if hook.Kind() != reflect.Func || hook.IsNil() {
				continue
			}
			for _, result := range hook.Call(args) {
				if result.Kind() == reflect.Bool && !result.Bool() {
					return errRejected
				}
				if err, _ = result.Interface().(error); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return reflect.MakeFunc(signature, func(args []reflect.Value) []reflect.Value {
		err := call(args)
		return []reflect.Value{reflect.ValueOf(&err).Elem()}
	})
}

// unlocked returns a private field as if it were public, or the zero Value.
func unlocked(field reflect.Value) reflect.Value {
	if !field.CanAddr() {
		return reflect.Value{}
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}
