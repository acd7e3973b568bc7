package httpapi

import (
	_ "embed"
	"net/http"

	"rescind/internal/server/wire"
)

// openAPI describes every route. The tests compare it with the routes, and with every response that they get.
//
//go:embed openapi.json
var openAPI []byte

func (a *API) openapi(w http.ResponseWriter, _ *http.Request) {
	wire.WriteEncoded(w, http.StatusOK, "application/json", openAPI)
}
