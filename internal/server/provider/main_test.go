package provider_test

import (
	"testing"

	"rescind/internal/testing/apitest"
)

func TestMain(m *testing.M) { apitest.Main(m) }
