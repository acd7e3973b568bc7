package kubernetes

import (
	"strings"
	"testing"
)

const (
	inStream      = "store.kind=jetstream,nats.url=nats://nats:4222"
	asOpenCluster = "settings.checks.on-stale=serve"
	bySettings    = "members=false,settings.store.kind=sql,settings.store.url-file=/etc/rescind/secrets/database.url"
	urlOfAnother  = "extraVolumes[0].name=db,extraVolumeMounts[0].name=db,extraVolumeMounts[0].mountPath=/db," +
		"settings.store.url-file=/db/database.url,extraVolumes[0].secret.secretName="
	nameVariable  = "extraEnv[0].name=RESCIND_CLUSTER_NAME,extraEnv[0].value=shop"
	renamedIssuer = "issuers[0].issuer=shop"
	allowed       = ""
)

// upgrades maps the values of a running release to new values, and those to a part of the refusal.
var upgrades = map[string]map[string]string{
	"store.kind=disk": {
		"store.size=1024Mi":           allowed,
		"secret.name=new-login":       allowed,
		"secret.name=other":           "the new cluster key",
		"store.storageClass=fast":     "only to new volumes",
		"settings.cluster.name=shop":  "cluster.name cannot go",
		inDatabase:                    "cannot go from disk to sql",
		bySettings:                    "cannot go from disk to sql",
		inStream:                      "cannot go from disk to jetstream",
		"replicas=2," + asOpenCluster: "first upgrade with replicas=3 and members=false",
		"replicas=1":                  "can only change to 3 to 9 names",

		"extraEnv[0].name=RESCIND_DATA_DIR,extraEnv[0].value=/data/new": "data.dir cannot go",

		renamedIssuer: "issuer-aliases",
		renamedIssuer + ",issuers[0].issuer-aliases[0]=" + issuer: allowed,
	},
	inDatabase: {
		inDatabase + ",settings.cluster.name=rescind": allowed,
		inDatabase + ",secret.name=new-login":         allowed,
		inDatabase + ",secret.name=other":             "the new database URL",
		inDatabase + ",secret.name=new-port":          "the new database URL",
		inDatabase + ",secret.name=new-schema":        "the new database URL",
		inDatabase + "," + urlOfAnother + "new-login": allowed,
		inDatabase + "," + urlOfAnother + "other":     "the new database URL",
		inDatabase + "," + nameVariable:               "cluster.name cannot go",
		inDatabase + ",settings.store.kind=memory":    "cannot go from sql to memory",
		"store.kind=disk":                             "cannot go from sql to disk",
	},
	inDatabase + "," + nameVariable: {
		inDatabase: "cluster.name cannot go",
		inDatabase + ",settings.cluster.name=shop": allowed,
	},
	inDatabase + "," + withGivenKey: {inDatabase: "need the present cluster key"},
	inStream: {
		inStream:                                allowed,
		inStream + ",settings.store.stream=new": "store.stream cannot go",
		inStream + ",settings.store.domain=new": "store.domain cannot go",
		inDatabase:                              "cannot go from jetstream to sql",
		"store.kind=disk":                       "cannot go from jetstream to disk",
	},
	bySettings: {
		bySettings:                      allowed,
		inDatabase + "," + withGivenKey: allowed,
		inDatabase:                      "need the present cluster key",
	},

	"replicas=1": {
		"replicas=5": "First upgrade with replicas=3",
		"replicas=1,members=false,settings.store.kind=jetstream,nats.url=nats://nats:4222": "from disk to jetstream",
		"replicas=3,members=false,settings.store.kind=jetstream,nats.url=nats://nats:4222": "from disk to jetstream",
	},
	"replicas=2," + asOpenCluster: {"replicas=3": "First upgrade with replicas=3 and members=false"},
	"replicas=6":                  {"replicas=3": "First upgrade with replicas=4", "replicas=4": allowed},

	"settings.cluster.bootstrap=true": {"replicas=5": "First remove settings.cluster.bootstrap"},
}

// neverScheduled keeps a release's pods pending. The chart's checks read only objects.
const neverScheduled = "nodeSelector.pool=none"

func TestUpgradesThatTheChartRefuses(t *testing.T) {
	const password = "a-password"
	r := newRelease(newNamespace(t), "postgres://app:"+password+"@db/shop")
	r.createSecret("other", map[string]string{"cluster.key": newKey(), "database.url": "postgres://app@db/blog"})
	r.createSecret("new-schema", map[string]string{"database.url": "postgres://app@db/shop?search_path=auth"})
	r.createSecret("new-port", map[string]string{"database.url": "postgres://app@db/shop?port=5433"})
	r.createSecret("new-login", map[string]string{
		"cluster.key":  "current " + r.secrets["cluster.key"] + "accepted " + newKey(),
		"database.url": "postgresql://next:changed@db:5432/shop?sslmode=require&port=5432\n",
	})

	for running, changes := range upgrades {
		r.install(running, neverScheduled)
		for values, want := range changes {
			got := r.helm("upgrade --dry-run=server", values)
			isAllowed := got.Code == 0
			if isAllowed != (want == allowed) || !strings.Contains(got.Stderr, want) {
				t.Errorf("from %s to %s: got %q, want %q", running, values, got.Stderr, want)
			}
			if strings.Contains(got.Output(), password) {
				t.Errorf("from %s to %s: Helm prints the database's password", running, values)
			}
		}
		r.must(r.try("helm", "", "uninstall", "rescind"))
	}
}

func TestAChartThatCannotReloadIsNotResized(t *testing.T) {
	r := newRelease(newNamespace(t), "")
	r.install(neverScheduled)
	r.kubectl("annotate", "configmap/rescind", "rescind/reloads-members-")
	r.expectRefusal("First upgrade the chart and the image with replicas=3", "replicas=4")
}
