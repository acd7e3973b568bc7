package leaks

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"testing"
)

func TestFindKnowsEachForm(t *testing.T) {
	secret := []byte(Secret("planted"))
	asArray, _ := json.Marshal([32]byte(secret))
	outputs := []string{string(asArray), string(secret[5:20])}
	for _, verb := range []string{"%s", "%v", "%#v", "%x", "%X"} {
		outputs = append(outputs, fmt.Sprintf(verb, secret))
	}
	for _, prefix := range []string{"", "a", "ab"} {
		outputs = append(outputs, base64.StdEncoding.EncodeToString(append([]byte(prefix), secret...)))
	}

	for _, output := range outputs {
		if Find(output, secret) == "" {
			t.Errorf("the secret is not found in %s", output)
		}
		if form := Find(output, []byte(Secret("another"))); form != "" {
			t.Errorf("another secret is found %s in %s", form, output)
		}
	}
}
