package kubernetes

import (
	"net/http"
	"strings"
	"testing"
)

func TestChartWithADatabase(t *testing.T) {
	n := newNamespace(t)
	db := startDatabase(t)
	r := newRelease(n, db.url)
	r.install(inDatabase)
	users := r.startTraffic(0, r.members)

	r.expectRefusal("cluster.name cannot go", "settings.cluster.name=shop")
	r.members.drain()
	r.upgrade("replicas=2", "gossip.enabled=false")
	r.members.settle()
	db.rollDuringOutage(r.members, users)
	users.interrupt(r.members.restartTogether)
}

func TestChartWithFollowers(t *testing.T) {
	n := newSoleNamespace(t)
	r := newRelease(n, startDatabase(t).url)
	r.install(inDatabase, "replicas=2")
	r.members.settle()

	r.setFollowerKey(r.rescind("keys", "follower", "--database-file", "/etc/rescind/secrets/database.url"))
	r.upgrade(withFollowers, "followers.replicas=3")
	users := r.startTraffic(0, r.members, r.followers)

	r.members.roll()
	if status, body := send(r.followers.address(), users.logout, users.logIn(""), ""); status != http.StatusOK {
		t.Errorf("a logout at a follower got %d %s", status, body)
	}
	r.followers.roll()
	r.followers.drain()

	// The second upgrade meets a Deployment that has an autoscaler already.
	for _, value := range []string{"followers.autoscaling.enabled=true", "followers.autoscaling.maxReplicas=9"} {
		r.upgrade(value, "followers.replicas=2")
		if count := r.get(r.followers.String(), ".spec.replicas"); count != "3" {
			t.Fatalf("3 followers have become %s", count)
		}
	}
	users.audit()
}

func TestChartWithDisks(t *testing.T) {
	r := newRelease(newNamespace(t), "")
	r.install()
	users := r.startTraffic(spreadsWithin, r.members)
	r.members.drain()

	r.upgrade("admin.port=8082")
	r.members.settle()
	if members := r.rescind("members"); !strings.Contains(members, "rescind-2") {
		t.Errorf("rescind members prints:\n%s", members)
	}

	// The manual's steps for larger volumes. This cluster's volumes are large enough already.
	r.expectRefusal("--cascade=orphan", "store.size=2Gi")
	r.kubectl("patch", "pvc", "data-rescind-0", "-p", `{"spec": {"resources": {"requests": {"storage": "2Gi"}}}}`)
	r.kubectl("delete", r.members.String(), "--cascade=orphan")
	r.expectRefusal("cluster.name cannot go", "store.size=2Gi", "settings.cluster.name=shop")
	r.upgrade("store.size=2Gi")
	r.members.settle()
	users.interrupt(r.members.restartTogether)
}

func TestUpgradeChecksTheSettings(t *testing.T) {
	r := newRelease(newNamespace(t), "")
	r.install("replicas=1", withFollowers, "followers.replicas=1")
	users := r.startTraffic(spreadsWithin, r.followers, r.members)

	r.expectRefusal("audiences", "issuers[0].audiences=shop")
	r.expectRefusal("missing.secret", "issuers[0].hs256-secret-file=/etc/rescind/secrets/missing.secret")
	r.expectRefusal("checks.on-stale", "settings.checks.on-stale=never")
	r.expectRefusal("log.levle", "followers.settings.log.levle=debug")

	r.upgrade("issuers[0].auth-time=true")
	users.interrupt(r.members.restartTogether)
}

func TestTemplateWorksInAnyNamespace(t *testing.T) {
	r := newRelease(newNamespace(t), "")
	rendered := r.helm("template --namespace=default", withFollowers, "followers.replicas=1")
	r.must(rendered)

	r.apply(rendered.Stdout)
	r.startTraffic(spreadsWithin, r.followers, r.members)
}

// TestUpgradeFromTheLastRelease changes the chart and the image in place, and rolls both back.
func TestUpgradeFromTheLastRelease(t *testing.T) {
	if *previous == "" {
		t.Skip("it runs with -previous, as in .ci/step kubernetes")
	}
	t.Parallel()
	for _, store := range []string{"disk", "sql"} {
		t.Run(store, func(t *testing.T) {
			n := newNamespace(t)
			var url string
			if store == "sql" {
				url = startDatabase(t).url
			}
			r := newRelease(n, url)
			importServer(t, "previous", *previous)

			r.source = *previous
			r.install("image.repository=localhost/previous", "store.kind="+store, withGivenKey, withFollowers)
			users := r.startTraffic(spreadsWithin, r.members, r.followers)

			r.source = root
			r.upgrade("image.repository=localhost/current")
			r.members.settle()
			r.followers.settle()
			users.audit()

			r.step("rollback")
			r.must(r.try("helm", "", "rollback", "rescind"))
			r.members.settle()
			r.followers.settle()
			users.audit()
		})
	}
}
