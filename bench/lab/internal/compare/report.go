package compare

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"rescind/bench/internal/report"
)

// show fills the page. It fails if Rescind has given a wrong answer.
func (c *comparison) show(context.Context) (err error) {
	grid := report.Grid{
		Title: "Checks, and whether logouts take effect", Prefix: "compare.*.",
		Columns: []report.Label{
			{"a whole check, ns", "ns"}, {"its look-up, ns", "revocation.ns"}, {"wrong while timed", "wrong"},
			{"got through", "leaked"}, {"live but refused", "refused_live"}, {"no answer", "withheld"},
		},
		Caption: fmt.Sprintf("%d ES256 tokens are checked in turn, and 1 in %d is revoked. The time is the median of "+
			"one request at a time, or of batches of %d where reading the clock would count. Rescind remembers the "+
			"tokens that it has verified. Afterwards, logouts go to one of the API's two processes, and checks to "+
			"both. A token got through if a process accepted it more than %v after its logout was acknowledged.",
			c.tokens, oneIn, batch, c.window),
	}
	for _, s := range c.subjects {
		grid.Row(s.name, s.key)
		prefix := "compare." + s.key + "."
		wrong := c.r.Set(prefix+"wrong", float64(s.wrong.Load()))
		wrong += c.r.Set(prefix+"leaked", float64(s.leaks.leaked))
		wrong += c.r.Set(prefix+"refused_live", float64(s.leaks.refused))
		wrong += c.r.Set(prefix+"withheld", float64(s.leaks.withheld))
		if wrong > 0 && strings.HasPrefix(s.name, "Rescind") {
			err = errors.Join(err, report.Violationf("%s gave %.0f wrong or missing answers", s.name, wrong))
		}
	}
	c.r.Grid(grid)
	c.r.Heading("How each is set up")
	for _, s := range c.subjects {
		c.r.Note(s.name + ": " + s.setup)
	}
	return err
}
