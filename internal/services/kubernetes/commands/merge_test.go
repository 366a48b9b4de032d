package commands

import (
	"bytes"
	"strings"
	"testing"
)

func TestAMergeKeepsTheRestOfAKubeconfig(t *testing.T) {
	const before = `{kind: Config, preferences: {colors: true}, users: [{name: me, user: {token: "007"}}], clusters: null,
contexts: [{name: home, context: {cluster: home}}, {name: prod, context: {cluster: id, namespace: shop}}]}`
	e := entry{context: "prod", id: "id", cluster: object{"server": "https://10.0.1.5:6443"}}
	once, err := e.mergeInto([]byte(before))
	twice, _ := e.mergeInto(once)
	if err != nil || !bytes.Equal(once, twice) {
		t.Fatalf("%v, or a second merge changes it:\n%s\n%s", err, once, twice)
	}
	for _, want := range []string{"colors: true", `token: "007"`, "cluster: home", "namespace: shop", "current-context: prod", "10.0.1.5"} {
		if !strings.Contains(string(once), want) {
			t.Errorf("%q is not in:\n%s", want, once)
		}
	}
	e.context = "home"
	for _, text := range []string{before, "kind: Pod", "{", "text", "users: []\n---\nusers: []"} {
		if merged, err := e.mergeInto([]byte(text)); err == nil {
			t.Errorf("%q is overwritten with:\n%s", text, merged)
		}
	}
}
