package config

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestMemoryStoreDefaults(t *testing.T) {
	c := mustLoad(t, []string{"--store.kind=memory"}, []string{"RESCIND_DATA_DIR="}, "")
	if !c.InMemory() || c.StoresOnDisk() || c.Data.Dir != "" || c.Revocations.Ack.String() != "majority" ||
		c.Cluster.ForgetAfter != 12*time.Second {
		t.Errorf("the settings are %+v", c)
	}
	if printed := print(t, c); !reflect.DeepEqual(settled(mustLoad(t, nil, nil, printed)), settled(c)) {
		t.Errorf("these printed settings load to others:\n%s", printed)
	}
	c = mustLoad(t, strings.Fields("--store.kind=memory --revocations.ack=local --cluster.forget-after=1h"), nil, "")
	if c.Revocations.Ack.String() != "local" || c.Cluster.ForgetAfter != time.Hour {
		t.Errorf("given values became %v and %v", c.Revocations.Ack, c.Cluster.ForgetAfter)
	}
}

func TestMemoryStoreRefuses(t *testing.T) {
	inDays := func(n int) string { return time.Now().Add(time.Duration(n) * 24 * time.Hour).Format(time.RFC3339) }
	mustLoad(t, []string{"--store.kind=memory", "--store.empty-until=" + inDays(6), "--nats.embedded"}, nil, "")
	mustLoad(t, []string{"--store.kind=disk", "--store.empty-until=" + inDays(1)}, nil, "")
	const publishes = "tokens: {issuers: [{issuer: a, jwks-file: f, publish-status: [l]}]}"
	for _, c := range []struct{ flags, file, key, cure string }{
		{"--cluster.members=a,b,c", "", "cluster.members", "remove it"},
		{"--cluster.bootstrap=true", "", "cluster.bootstrap", "remove it"},
		{"--follow.listen=127.0.0.1:1", "", "follow.listen", "readers of the feed"},
		{"--cluster.follow=127.0.0.1:1", "", "store.kind", "remove it when cluster.follow is set"},
		{"", publishes, "tokens.issuers", "remove publish-status"},
		{"--events.receivers-file=f", "", "events.receivers-file", "on disk"},
		{"--issuer.rotate-every=24h", "", "issuer.rotate-every", "writes issuer.keys-file"},
		{"--nats.embedded --one-time.strict=true", "", "nats.embedded", "on disk"},
		{"--data.dir=./rescind-data", "", "data.dir", "set store.kind to disk"},
		{"--store.replicas=3", "", "store.replicas", "set store.kind to jetstream"},
		{"--store.empty-until=" + inDays(8), "", "store.empty-until", "at most seven days ahead"},
		{"--store.empty-until=24h", "", "store.empty-until", "such as 20"},
	} {
		_, err := load(strings.Fields("--store.kind=memory "+c.flags), nil, c.file)
		refused, _ := err.(*Error)
		if refused == nil || len(refused.Problems) != 1 || refused.Problems[0].Key != c.key ||
			!strings.Contains(refused.Problems[0].Want, c.cure) {
			t.Errorf("%s%s: got %v, want one problem with %s that says %q", c.flags, c.file, err, c.key, c.cure)
		}
	}
}

const keyText = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

func TestKeyVariable(t *testing.T) {
	environ := []string{KeyVariable + `="` + keyText + "\"\r", openCluster}
	c := mustLoad(t, []string{"--gossip.join=dns+api:7946"}, environ, "")
	key, err := c.ClusterKey()
	if string(key) != "0123456789abcdef0123456789abcdef" || err != nil || c.Gossip.Bind != "0.0.0.0:7946" {
		t.Errorf("the key is %q (%v), and gossip binds %s", key, err, c.Gossip.Bind)
	}
	var shown bytes.Buffer
	c.Print(&shown, false)
	c.PrintJSON(&shown, false)
	fmt.Fprintf(&shown, "%+v %q", c, c.Warnings())
	for _, bad := range []struct {
		args, environ []string
		file, cure    string
	}{
		{nil, []string{KeyVariable + "=" + keyText[:40]}, "", "openssl rand -base64 32"},
		{[]string{"--cluster.key-file=k"}, []string{KeyVariable + "=" + keyText}, "", "either this or cluster.key-file"},
		{[]string{"--cluster.key", keyText}, nil, "", "use --cluster.key-file or " + KeyVariable},
		{nil, nil, "cluster: {key: " + keyText + "}", "use cluster.key-file or " + KeyVariable},
		{nil, []string{"RESCIND_CLUSTER_KY=" + keyText}, "", "did you mean " + KeyVariable + "?"},
	} {
		_, err := load(bad.args, bad.environ, bad.file)
		if fmt.Fprint(&shown, err); err == nil || !strings.Contains(err.Error(), bad.cure) {
			t.Errorf("got %v, want %q", err, bad.cure)
		}
	}
	for _, form := range []string{keyText[:20], string(key), strings.Trim(fmt.Sprint(key), "[]")} {
		if strings.Contains(shown.String(), form) {
			t.Errorf("the key is shown as %s", form)
		}
	}
}

// A replica in a container has only a seed or a NATS URL, the key, and whatever its platform injects.
func TestReplicaInAContainer(t *testing.T) {
	always := []string{
		KeyVariable + "=" + keyText, "RESCIND_PORT=tcp://10.0.0.1:80", "RESCIND_SERVICE_HOST=10.0.0.1",
		"RESCIND_SERVICE_PORT=80", "RESCIND_CLUSTER_PORT_7946_UDP_ADDR=10.0.0.1", "RESCIND_NAME=/api/rescind",
		"RESCIND_ENV_RESCIND_DATA_DIR=/data",
	}
	for variable, bind := range map[string]string{
		"RESCIND_GOSSIP_JOIN=dns+api:7946":  "0.0.0.0:7946",
		"RESCIND_GOSSIP_JOIN=dns+api":       "0.0.0.0:7946",
		"RESCIND_GOSSIP_JOIN=dns+api:9000":  "0.0.0.0:9000",
		"RESCIND_GOSSIP_JOIN=10.0.0.2:9000": "0.0.0.0:7946",
		"RESCIND_NATS_URL=nats://nats":      "",
	} {
		c, err := Loader{Environ: append(always, variable), Auto: true}.Load()
		if err != nil {
			t.Fatal(err)
		}
		if !c.InMemory() || c.Gossip.Bind != bind {
			t.Errorf("%s: the store is %s, and gossip binds %q", variable, c.Store.Kind, c.Gossip.Bind)
		}
	}
	c := mustLoad(t, []string{"--gossip.join=dns+api:9000"}, append(always, openCluster), "")
	if c.Gossip.Bind != "0.0.0.0:7946" {
		t.Errorf("a server with a disk binds %s", c.Gossip.Bind)
	}
}

func TestAutoRefusesWhatItCannotHonour(t *testing.T) {
	for _, s := range Settings() {
		if s.Auto {
			continue
		}
		_, err := Loader{Environ: []string{s.Env + "=" + samples(t, s.Key)[0]}, Auto: true}.Load()
		if err == nil || !strings.Contains(InVariables(err.Error()), s.Env) {
			t.Errorf("%s: %v", s.Env, err)
		}
	}
}
