package httpapi

import (
	_ "embed"
	"net/http"

	"rescind/httpapi/wire"
)

// openAPI describes every route; the tests hold it against the routes, and every
// answer that a test gets against it.
//
//go:embed openapi.json
var openAPI []byte

func (a *API) openapi(w http.ResponseWriter, _ *http.Request) {
	wire.WriteEncoded(w, http.StatusOK, "application/json", openAPI)
}
