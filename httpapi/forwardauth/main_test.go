package forwardauth_test

import (
	"testing"

	"rescind/httpapi/internal/apitest"
)

func TestMain(m *testing.M) { apitest.Main(m) }
