package auto

import (
	"fmt"
	"strings"

	"rescind/internal/config"
)

// platforms maps a variable to the platform that sets it in every container or process.
var platforms = map[string]string{
	"KUBERNETES_SERVICE_HOST":       "Kubernetes",
	"ECS_CONTAINER_METADATA_URI_V4": "Amazon ECS",
	"ECS_CONTAINER_METADATA_URI":    "Amazon ECS",
	"K_SERVICE":                     "Cloud Run",
	"FLY_APP_NAME":                  "Fly.io",
	"DYNO":                          "Heroku",
	"NOMAD_ALLOC_ID":                "Nomad",
}

const findPeers = "set RESCIND_CLUSTER_KEY, and RESCIND_GOSSIP_JOIN or RESCIND_NATS_URL"

// runAlone decides whether a replica that knows of no peers may start. Several such replicas would each have a list of
// their own, and a logout at one would not hold at the others.
func (r *replica) runAlone(c *config.Config) error {
	for _, pair := range r.environ {
		name, value, _ := strings.Cut(pair, "=")
		if platform := platforms[name]; platform != "" && value != "" && !c.Cluster.Alone {
			return fmt.Errorf("this program runs on %s (%s is set), but cannot find its other replicas, so a logout "+
				"would hold at only one of them; %s; if there is never more than one replica, set "+
				"RESCIND_CLUSTER_ALONE=true", platform, name, findPeers)
		}
	}
	warning := "this replica is alone: it looks for no other replica to share logouts with"
	if c.InMemory() {
		warning += ", and users must log in again when it restarts"
	}
	r.warn(warning + "; to run several replicas, " + findPeers)
	return nil
}
