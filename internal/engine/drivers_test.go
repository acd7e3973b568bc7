package engine_test

import (
	"rescind/internal/engine"
	"rescind/internal/engine/drivers"
)

func init() { engine.UseDrivers(drivers.WithNATSTemplate) }
