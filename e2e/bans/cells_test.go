package bans

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"rescind/internal/testing/fixtures"
)

// outcome is the first thing that has gone wrong in a cell. The legend explains each.
type outcome string

const (
	works       outcome = "."
	fails       outcome = "e"
	tokenPasses outcome = "P"
	staysBanned outcome = "S"
	wrongLookUp outcome = "L"
	crosses     outcome = "X"
	notPlayed   outcome = "-"
)

// cell is a ban of one user, and what follows it.
type cell struct {
	banner entrance
	by     entrance
	action action // In the cell that is only a ban, this is ban, and by is the banner.
	user   string

	reply   reply // This is the answer to the action.
	outcome outcome
}

func (c *cell) changesBan() bool { return c.action == lift || c.action == shorten }

// row has the cells of one banner. The first is only a ban.
type row []*cell

func rowsOf(entrances []entrance, actions []action) (rows []row) {
	for i, banner := range entrances {
		r := row{{banner: banner, by: banner, action: ban, user: fmt.Sprint("user", i)}}
		for _, a := range actions {
			for _, by := range entrances {
				if by.isMethod && a != lift {
					continue
				}
				c := &cell{banner: banner, by: by, action: a, user: r[0].user}
				if c.changesBan() {
					c.user += fmt.Sprint("-", len(r))
				}
				r = append(r, c)
			}
		}
		rows = append(rows, r)
	}
	return rows
}

// result is what has happened in a set-up.
type result struct {
	refused string // This program has not started. The set-up then has no rows.
	rows    []row
}

// actions returns what follows a ban. A shortened ban takes real time to end, so only the long runs have one.
func (s *site) actions() []action {
	if s.fleet.needsLastRelease() {
		return []action{lift, shorten, lookUp}
	}
	return []action{lift, lookUp}
}

// play runs every cell of the set-up. Tokens are checked last, because a program's first token changes how it files.
func (s *site) play() result {
	if refused := s.start(s.fleet == upgraded); refused != "" {
		return result{refused: refused}
	}
	rows := rowsOf(s.entrances(), s.actions())
	s.inEachCell(rows, s.banUser)
	if s.fleet == upgraded {
		s.apiProgram.stop()
		s.secondProgram.stop()
		if refused := s.start(false); refused != "" {
			s.Fatalf("%s does not start after the upgrade", refused)
		}
	}
	s.awaitLog(s.apiProgram, s.secondProgram)

	for _, r := range rows {
		if r[0].outcome == fails {
			r.skipRest()
		}
	}
	s.inEachCell(rows, func(c *cell) {
		if c.action != ban {
			s.act(c, c.by, c.action)
		}
	})
	s.awaitLog(s.apiProgram, s.secondProgram)
	if slices.Contains(s.actions(), shorten) {
		lastEnd := time.Now().Add(shortBan)
		fixtures.Eventually(s, "the shortened bans have ended", func() bool { return time.Now().After(lastEnd) })
	}

	for _, r := range rows {
		s.judge(r)
	}
	return result{rows: rows}
}

func (r row) skipRest() {
	for _, c := range r[1:] {
		c.outcome = notPlayed
	}
}

const cellsAtOnce = 6

// inEachCell calls step for the cells that have no outcome yet, several at a time.
func (s *site) inEachCell(rows []row, step func(*cell)) {
	var steps sync.WaitGroup
	slots := make(chan struct{}, cellsAtOnce)
	for _, r := range rows {
		for _, c := range r {
			if c.outcome != "" {
				continue
			}
			slots <- struct{}{}
			steps.Go(func() {
				step(c)
				<-slots
			})
		}
	}
	steps.Wait()
}

// banUser bans the cell's user. If another application is to lift a ban, that application bans the same ID too.
func (s *site) banUser(c *cell) {
	if c.action == lookUp {
		return
	}
	s.act(c, c.banner, ban)
	if c.action == lift && c.by.isSeparate != c.banner.isSeparate {
		s.act(c, c.by, ban)
	}
}

func (s *site) act(c *cell, e entrance, a action) {
	if c.reply = s.do(e, a, c.user); !c.reply.isSuccess {
		c.outcome = fails
	}
}

// awaitLog waits until each program has read all that the log holds. On a busy machine, a request can return earlier.
func (s *site) awaitLog(programs ...*program) {
	s.barriers++
	user := fmt.Sprint("barrier", s.barriers)
	iss := s.api.issuer()
	if !s.hasRow(iss, isProven) { // The API has adopted the name.
		iss = s.second.issuer()
	}
	s.mustCommand("revoke", "--scope", "sub", "--id", user, "--iss", iss)

	question := fmt.Sprintf(`{"sub": %q, "iss": %q}`, user, iss)
	for _, p := range programs {
		if p == nil {
			continue
		}
		fixtures.Eventually(s, "the barrier has arrived", func() bool {
			return strings.Contains(send(p.admin, "POST /v1/explain", adminToken, question).Body.String(), "issued up to")
		})
	}
}

func (s *site) judge(r row) {
	for _, c := range r {
		if c.outcome == "" {
			c.outcome = s.outcomeOf(c)
		}
		if c.action == ban && c.outcome == tokenPasses {
			r.skipRest()
		}
	}
}

func (s *site) outcomeOf(c *cell) outcome {
	isBannersUser := c.by.isSeparate == c.banner.isSeparate
	if c.action == lookUp {
		if c.reply.saysSuspended() != s.isRefusedAnywhere(c.by.isSeparate, c.user) {
			return wrongLookUp
		}
		return works
	}

	refusals, judges := s.refusals(c.by.isSeparate, c.user)
	switch {
	case c.action == ban && refusals < judges:
		return tokenPasses
	case c.action != ban && refusals > 0:
		return staysBanned
	case s.second.isSeparate && s.isRefusedAnywhere(!c.by.isSeparate, c.user) == isBannersUser:
		return crosses
	}
	return works
}

func (s *site) isRefusedAnywhere(isSeparate bool, user string) bool {
	refusals, _ := s.refusals(isSeparate, user)
	return refusals > 0
}

// refusals counts the programs that serve an application's users, and those among them that refuse this user.
func (s *site) refusals(isSeparate bool, user string) (refusals, judges int) {
	programs := []*program{s.apiProgram}
	secret, iss := s.api.secret, s.api.iss

	acceptsTokens := s.second.name == "" || s.second.name == iss
	switch {
	case isSeparate:
		programs = []*program{s.secondProgram}
		secret, iss = s.second.secret, s.second.name
	case s.second != absent && !s.role.hasOwnLogin && acceptsTokens:
		programs = append(programs, s.secondProgram)
	}

	programs = slices.DeleteFunc(programs, func(p *program) bool { return p.isShutOut(mint(secret, iss, user)) })
	for _, p := range programs {
		isBanned := false
		fixtures.Eventually(s, "a new token passes, or its user is banned", func() bool {
			w := send(p.routes, "GET /v1/check", mint(secret, iss, user), "")
			isBanned = strings.Contains(w.Body.String(), "suspended")
			return isBanned || w.Code == http.StatusOK
		})
		if isBanned {
			refusals++
		}
	}
	return refusals, len(programs)
}
