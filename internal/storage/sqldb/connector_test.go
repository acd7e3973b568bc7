package sqldb

import (
	"maps"
	"reflect"
	"slices"
	"testing"
)

// These types have the shape of those in pgx 5.7, whose connector gives BeforeConnect a shallow copy of its settings.
// Package e2e/sqlstore tests the latest pgx.
type (
	pgxSettings struct{ RuntimeParams map[string]string }

	pgxConnector struct {
		ConnConfig                 pgxSettings
		BeforeConnect              func(*pgxSettings) error
		AfterConnect, ResetSession func() error
	}

	pgxConfig struct {
		ConnConfig    *pgxSettings
		BeforeConnect func(*pgxSettings) error
		PrepareConn   func() (bool, error)
		BeforeAcquire func() bool
	}

	pgxPool struct{ config *pgxConfig }
)

func (p *pgxPool) Config() *pgxConfig {
	config := *p.config
	config.ConnConfig = &pgxSettings{RuntimeParams: maps.Clone(config.ConnConfig.RuntimeParams)}
	return &config
}

// connectPast runs the hooks of an extra connection for a pgxpool with this configuration.
func connectPast(t *testing.T, config pgxConfig) error {
	t.Helper()
	native := &pgxpool{pool: &pgxPool{config: &config}}
	direct := native.bypass(reflect.ValueOf(pgxConnector{})).Interface().(pgxConnector)
	if err := direct.BeforeConnect(&direct.ConnConfig); err != nil {
		t.Fatal(err)
	}
	return direct.AfterConnect()
}

func TestAHookChangesOnlyACopyOfThePoolsSettings(t *testing.T) {
	ofPool := map[string]string{"role": "pool"}
	err := connectPast(t, pgxConfig{
		ConnConfig: &pgxSettings{RuntimeParams: ofPool},
		BeforeConnect: func(s *pgxSettings) error {
			s.RuntimeParams["role"] = "hook"
			return nil
		},
	})
	if err != nil || ofPool["role"] != "pool" {
		t.Errorf("the pool has the settings %v, and the error is %v", ofPool, err)
	}
}

func TestPrepareConnReplacesBeforeAcquire(t *testing.T) {
	var called []string
	config := pgxConfig{ConnConfig: new(pgxSettings), BeforeAcquire: func() bool {
		called = append(called, "BeforeAcquire")
		return false
	}}
	if err := connectPast(t, config); err != errRejected {
		t.Errorf("with BeforeAcquire alone, the error is %v", err)
	}

	config.PrepareConn = func() (bool, error) {
		called = append(called, "PrepareConn")
		return true, nil
	}
	if err := connectPast(t, config); err != nil || !slices.Equal(called, []string{"BeforeAcquire", "PrepareConn"}) {
		t.Errorf("the two logins call %v, and the second ends with %v", called, err)
	}
}
