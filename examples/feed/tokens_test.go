package feed_test

import (
	"os/exec"
	"testing"
)

// TestTokenVectorsInPython runs the vectors that internal/server/feed runs against the node.
func TestTokenVectorsInPython(t *testing.T) {
	needPython(t)
	out, err := exec.CommandContext(t.Context(), python, "-B", "-c", `
import json, sys, tempfile
from rescind_feed import Feed, Issuer, decision_end
published = json.load(open("../../docs/reference/tokens.json"))
kid = published["jwks"]["keys"][0]["kid"]
wrong = []
with tempfile.NamedTemporaryFile("w") as key:
    key.write(published["follower_key"])
    key.flush()
    for v in published["vectors"]:
        settings = {name: tuple(value) if isinstance(value, list) else value for name, value in v["issuer"].items()}
        feed = Feed([], key.name, issuers=[Issuer(**settings)])
        feed._merge(bytes.fromhex("".join(v["records"])) + bytes(16) + len(v["records"]).to_bytes(8, "big") + bytes(8))
        feed.ready.set()
        if feed.refuses_token(v["token"], kid) != (v["verdict"] != "valid"):
            wrong.append(f"{v['name']}: want {v['verdict']}")
        if "decisions" in v and [decision_end(int(r[32:48], 16)) for r in v["records"]] != [
                d["end"] for d in v["decisions"]]:
            wrong.append(f"{v['name']}: wrong end")
sys.exit("\n".join(wrong) or None)
`).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestReaderKeepsTheFormerLifetimeOfOlderTokens(t *testing.T) {
	needPython(t)
	out, err := exec.CommandContext(t.Context(), python, "-B", "-c", `
import base64, json, tempfile
from rescind_feed import Feed
with tempfile.NamedTemporaryFile("w") as key:
    key.write(json.load(open("../../docs/reference/tokens.json"))["follower_key"])
    key.flush()
    feed = Feed([], key.name)
feed._records[feed.digests.of("jti", "urn:rescind:retired-key", "lifetime raise 0")] = (1800000000000, 4398050111104)
feed.ready.set()
for iat, life, want in (1799999999, 3601, True), (1799999999, 3600, False), (1800000000, 3601, False):
    claims = json.dumps({"iss": "i", "iat": iat, "exp": iat + life}).encode()
    token = "e30." + base64.urlsafe_b64encode(claims).decode().rstrip("=") + ".AA"
    assert feed.refuses_token(token) == want, (iat, life, want)
`).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
