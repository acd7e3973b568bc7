package config

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

const withKey = KeyVariable + "=" + keyText

func TestReplicaListensOnThePortOfItsSeeds(t *testing.T) {
	isOwn := func(ip netip.Addr) bool { return ip.String() == "10.0.0.1" }
	for seeds, want := range map[string]string{
		"10.0.0.1:7000,10.0.0.2:7000":   "7000",
		"10.0.0.2:7000,10.0.0.3:7000":   "7000", // behind NAT
		"10.0.0.2:7002,10.0.0.1:7001":   "7001",
		"10.0.0.1:7000":                 "7000",
		"[fd00::1]:7000,[fd00::2]:7000": "7000",
		"api-1:7000,api-2:7000":         "7000",
		"api-gossip:7000":               "7000",
		"10.0.0.2:7000":                 "7946",
		"localhost:7000":                "7946",
		"127.0.0.1:7001,127.0.0.1:7002": "7946",
		"dnssrv+api":                    "7946",
	} {
		c := mustLoad(t, []string{"--store.kind=memory", "--gossip.join=" + seeds}, []string{withKey}, "")
		if got := c.portToBind(isOwn); got != want {
			t.Errorf("with the seeds %s, the port is %s, want %s", seeds, got, want)
		}
	}
}

func TestADatabaseBesideALastingStoreAdvisesABackup(t *testing.T) {
	for variable, hasLogouts := range map[string]bool{
		"RESCIND_DATA_DIR=/data":        true,
		"RESCIND_STORE_KIND=disk":       true,
		"RESCIND_STORE_KIND=jetstream":  true,
		"RESCIND_STORE_KIND=memory":     false,
		"RESCIND_CLUSTER_FOLLOW=a:7947": false,
	} {
		_, err := Loader{Auto: true, HasDB: true, Environ: []string{withKey, variable}}.Load()
		if err == nil || strings.Contains(err.Error(), "rescind backup") != hasLogouts {
			t.Errorf("%s: got %v", variable, err)
		}
	}
}

func TestClusterKeyInHex(t *testing.T) {
	want := bytes.Repeat([]byte{0xab, 1}, 16)
	text := hex.EncodeToString(want)
	for _, form := range []string{text, strings.ToUpper(text) + "\r\n", `"` + text + `"`} {
		if key, err := mustLoad(t, nil, []string{KeyVariable + "=" + form}, "").ClusterKey(); !bytes.Equal(key, want) {
			t.Errorf("%q is read as %x: %v", form, key, err)
		}
	}
	for _, form := range []string{text[:32], text[:63], text + "00"} {
		if _, err := load(nil, []string{KeyVariable + "=" + form}, ""); err == nil || strings.Contains(err.Error(), "ab01") {
			t.Errorf("%d digits: got %v", len(form), err)
		}
	}
}

func TestNATSURLs(t *testing.T) {
	for given, want := range map[string]string{ // The empty string stands for an error.
		"nats:4222":                        "nats://nats:4222",
		"a, [fd00::1]:4222,":               "nats://a,nats://[fd00::1]:4222",
		"nats://u:hunter2@a:4222":          "nats://u:hunter2@a:4222",
		"u:hunter2@a,u:hunter2@b":          "nats://u:hunter2@a,nats://u:hunter2@b",
		"tls://hunter2@a":                  "tls://hunter2@a",
		"nats://u:x@hunter2%2F@a,nats://b": "nats://u:x@hunter2%2F@a,nats://b",
		"nats://hunter2,x@a":               "",
		"nats://u:12/hunter2@a":            "",
		"nats://hunter2#x@a":               "",
		"http://u:hunter2@a":               "",
		"nats:/a":                          "",
		"4222":                             "",
	} {
		c, err := load(nil, []string{withKey, openCluster, "RESCIND_NATS_URL=" + given}, "")
		shown, got := bytes.NewBufferString(fmt.Sprint(err)), ""
		if err == nil {
			got = c.NATS.URL
			fmt.Fprint(shown, c.Print(shown, true), c.PrintJSON(shown, true), c.Warnings())
		}
		if got != want || strings.Contains(shown.String(), "hunter2") {
			t.Errorf("%s is read as %q, and shown as %s", given, got, shown)
		}
	}
}

func TestNumbersAsHelmWritesThem(t *testing.T) {
	for given, want := range map[string]int{ // 0 stands for an error.
		"1e+06": 1_000_000, "1.234567e+06": 1_234_567, "2E6": 2_000_000, "50000.0": 50_000,
		"1.2345678e+06": 0, "1e+30": 0, "100.000": 0, "NaN": 0, "0x1p20": 0,
	} {
		c, err := load(nil, nil, "revocations: {max: "+given+"}")
		if (err != nil) != (want == 0) || err == nil && c.Revocations.Max != want {
			t.Errorf("%s is not read as %d: %v", given, want, err)
		}
	}
}
