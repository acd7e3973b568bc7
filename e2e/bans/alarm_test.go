package bans

import (
	"bytes"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// alarm is in the finding of records that a node may not look up.
const alarm = "This node holds revocations for"

var office = settings{name: "office", secret: sharedSecret}

func TestAnUnnamedAPIReportsTheBansThatMayMissItsTokens(t *testing.T) {
	t.Parallel()
	template := newTemplate(t, sqltest.Postgres)
	for name, c := range map[string]struct {
		banner     settings
		isFirst    bool     // The banner runs before the API starts.
		iss        []string // The API checks a token with each iss.
		wantsAlarm bool
	}{
		"a back office":                {banner: office, iss: []string{"shop"}, wantsAlarm: true},
		"one that starts first":        {banner: office, isFirst: true, iss: []string{"shop"}, wantsAlarm: true},
		"tokens without iss":           {banner: office, iss: []string{""}, wantsAlarm: true},
		"the office's token first":     {banner: office, iss: []string{"office", "shop"}, wantsAlarm: true},
		"the office's token last":      {banner: office, iss: []string{"", "office"}, wantsAlarm: true},
		"only some tokens have iss":    {banner: named.settings, iss: []string{"shop", "", "shop"}, wantsAlarm: true},
		"a script named after the iss": {banner: named.settings, iss: []string{"shop", "shop"}},
		"that script starts first":     {banner: named.settings, isFirst: true, iss: []string{"shop"}},
		"the API has seen no token":    {banner: named.settings, isFirst: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := template.clone(t)
			inVirtualTime(t, func(t *testing.T) {
				s := &site{T: t, db: db}
				banAda := func() {
					banner := s.open(c.banner, true)
					s.show(banner, c.banner, c.banner.name)
					s.banAt(banner, "ada")
				}

				if c.isFirst {
					banAda()
				}
				api := s.open(onlySecret.settings, true)
				for _, iss := range c.iss {
					s.show(api, onlySecret.settings, iss)
				}
				if !c.isFirst {
					banAda()
				}
				s.wantAlarm(api, c.wantsAlarm)

				isMissed := false
				for _, iss := range c.iss {
					isMissed = isMissed || passes(api, iss, "ada")
				}
				if isMissed != c.wantsAlarm {
					t.Errorf("a token of the banned user passes: %t", isMissed)
				}
			})
		})
	}
}

func TestStatusCheckFailsAfterABackOfficesBanHasMissed(t *testing.T) {
	t.Parallel()
	db := newTemplate(t, sqltest.Postgres).clone(t)
	s := &site{T: t, db: db, pool: openPool(t, db), setUp: setUp{fleet: processes}}
	backOffice := s.launchMember(office, false)
	s.show(backOffice, office, office.name)
	s.banAt(backOffice, "ada")
	backOffice.stop()

	api := s.launchMember(onlySecret.settings, false)
	s.show(api, onlySecret.settings, "shop")
	if !passes(api, "shop", "ada") {
		t.Fatal("the ban has not missed")
	}

	admin := httptest.NewServer(api.admin)
	defer admin.Close()
	args := []string{"status", "--check", "--addr", admin.URL, "--admin-token-file", s.writeFile("token", adminToken)}
	fixtures.Eventually(t, "status --check reports the records", func() bool {
		var output bytes.Buffer
		root := &cobra.Command{Use: "rescind"}
		root.AddCommand(client.StatusCommand())
		root.SetArgs(args)
		root.SetOut(&output)
		root.SetErr(&output)
		code := client.Execute(t.Context(), root, args...)
		return code == client.ExitRefused && strings.Contains(output.String(), alarm)
	})
}

func TestTheAliasKeepsAFormerNamesBansWithoutItsRow(t *testing.T) {
	t.Parallel()
	db := newTemplate(t, sqltest.Postgres).clone(t)
	inVirtualTime(t, func(t *testing.T) {
		s := &site{T: t, db: db}
		former := s.open(onlySecret.settings, true)
		s.banAt(former, "ada")
		former.stop()

		api := s.open(settings{name: "shop", alias: "app", secret: sharedSecret}, true)
		_, err := openPool(t, db).ExecContext(t.Context(), "DELETE FROM rescind_settings WHERE issuer = 'app'")
		launch.Must(t, err)
		s.wantAlarm(api, false)
		if passes(api, "shop", "ada") {
			t.Error("the banned user gets in")
		}
	})
}

func (s *site) banAt(p *program, user string) {
	fixtures.Eventually(s, "the ban succeeds", func() bool {
		return isSuccess(send(p.routes, "POST /ban/"+user, "", "").Code)
	})
}

func passes(p *program, iss, user string) bool {
	return isSuccess(send(p.routes, "GET /v1/check", mint(sharedSecret, iss, user), "").Code)
}

// wantAlarm needs the virtual clock. It looks before and after a ban has made the program read rescind_settings.
func (s *site) wantAlarm(p *program, want bool) {
	s.Helper()
	time.Sleep(15 * time.Second) // A node summarises its records only every few seconds.
	for _, when := range []string{"before", "after"} {
		status := send(p.admin, "GET /v1/cluster", adminToken, "").Body.String()
		if strings.Contains(status, alarm) != want {
			s.Errorf("%s the read, want the alarm: %t; the status is %s", when, want, status)
		}
		send(p.routes, "POST /ban/bob", "", "")
	}
}
