package dashboard

import (
	"embed"
	"html/template"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/telemetry"
)

//go:embed pages style.css script.js forms.js
var files embed.FS

const (
	stylePath       = "/dashboard/style.css"
	scriptPath      = "/dashboard/script.js"
	formsScriptPath = "/dashboard/forms.js"
)

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"duration": telemetry.FormatDuration,
	"count":    showCount[uint64],
	"counted":  counted[int],
	"traffic":  showTraffic,
	"time":     showTime,
	"clock":    showClock,
	"millis":   func(m rescind.Millis) string { return showTime(m.Time()) },
	"short":    func(s string) string { return short(s, 60) },
	"share":    share,
	"quote":    quote,
	"rejected": rejectedTokens,

	"longestSuspension": func() string { return longestSuspension },
}).ParseFS(files, "pages/*.html"))

// share returns the length of the bar for d, from 0 to 100. The longest bar stands for slowest seconds.
func share(d time.Duration, slowest float64) float64 {
	if slowest <= 0 {
		return 0
	}
	return tenth(100 * d.Seconds() / slowest)
}

// execute returns the named page or fragment.
func execute(name string, data any) string {
	var out strings.Builder
	if err := templates.ExecuteTemplate(&out, name, data); err != nil {
		panic(err) // the templates can render every possible view
	}
	return out.String()
}

// write renders a page completely, and then sends it.
func write(w http.ResponseWriter, status int, name string, data any) {
	page := execute(name, data)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Length", strconv.Itoa(len(page)))
	w.WriteHeader(status)
	w.Write([]byte(page)) // a browser that has gone needs no answer
}

// serveFile serves an embedded file.
func serveFile(name, mediaType string) http.HandlerFunc {
	content, err := files.ReadFile(name)
	if err != nil {
		panic(err) // it is embedded
	}
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", mediaType)
		w.Write(content)
	}
}
