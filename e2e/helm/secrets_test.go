package helm_test

import (
	"strings"
	"testing"
)

func TestASecretInTheValuesIsRefused(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		`nats: {url: "nats://app:hunter2@nats"}`:                           "password-file",
		`nats: {url: "nats://a,hunter2@b"}`:                                "token-file",
		`settings: {nats: {url: ["nats://app:hunter2@nats"]}}`:             "settings.nats.url",
		`settings: {nats: {password: hunter2}}`:                            "settings.nats.password-file",
		`settings: {store: {url: "postgres://app:hunter2@db/shop"}}`:       "database.url",
		`settings: {store: {url: "postgres://app:/hunter2#@db/shop"}}`:     "database.url",
		`settings: {store: {url: "jdbc:mysql://db/a?Password=hunter2"}}`:   "database.url",
		`settings: {store.url: "app:hunter2@tcp(db)/shop"}`:                "database.url",
		`settings: {cluster: {key: hunter2}}`:                              "settings.cluster.key-file",
		`settings: {follow: {key: hunter2}}`:                               "follower.key",
		`followers: {settings: {follow: {key: hunter2}}}`:                  "followers.settings.follow.key",
		`extraEnv: [{name: RESCIND_FOLLOW_KEY, value: hunter2}]`:           "RESCIND_FOLLOW_KEY in extraEnv",
		`extraEnv: [{name: RESCIND_NATS_URL, value: "hunter2@nats:4222"}]`: "RESCIND_NATS_URL in extraEnv",
	} {
		out, err := helm(t, needed+values, "template", "r", chart, "--kube-version", "1.31.0")
		namesTheWay := strings.Contains(out, want) && strings.Contains(out, "Secret")
		if err == nil || !namesTheWay || strings.Contains(out, "hunter2") {
			t.Errorf("%s: got %v and %.300s; want a refusal that names %s and repeats no secret", values, err, out, want)
		}
	}
}

func TestValuesThatOnlyReferToSecretsAreRendered(t *testing.T) {
	t.Parallel()
	render(t, needed+`
nats: {url: "nats://a:4222,nats://b:4222"}
settings:
  nats: {user: app, password-file: /etc/rescind/secrets/nats.password}
  store: {url: "postgres://app@db:5432/shop?passfile=/etc/rescind/secrets/pgpass"}
  checks: {token-cookie: session}
extraEnv:
  - {name: RESCIND_CLUSTER_KEY, valueFrom: {secretKeyRef: {name: keys, key: cluster.key}}}
  - {name: RESCIND_STORE_URL, value: "postgres://app:$(PASSWORD)@db:5432/shop"}
  - {name: RESCIND_NATS_URL, value: "nats://app:$(PASSWORD)@nats:4222"}
`)
}
