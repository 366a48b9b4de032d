package commands

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/clients/command"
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
	for _, text := range []string{"users: text", "current-context: &a old\nother: *a", "kind: Pod", "{", "text", "users: []\n---\nusers: []"} {
		if merged, err := e.mergeInto([]byte(text)); err == nil {
			t.Errorf("%q is overwritten with:\n%s", text, merged)
		}
	}
}

func TestAMergeKeepsHowValuesAreSpelled(t *testing.T) {
	for _, line := range []string{"insecure-skip-tls-verify: yes", "namespace: 2027-01-01", "server: a # mine"} {
		merged, err := entry{context: "no", id: "id"}.mergeInto([]byte("clusters:\n- cluster:\n    " + line))
		if err != nil || !strings.Contains(string(merged), line+"\n") || strings.Contains(string(merged), ": no\n") {
			t.Errorf("%q: got %v and:\n%s", line, err, merged)
		}
	}
}

func TestAnEmptyKubeconfigGetsTheContext(t *testing.T) {
	for _, text := range []string{"", "# nothing\n", "---\n", "{}", "contexts: [null]\nusers: []\nclusters:"} {
		merged, err := entry{context: "prod", id: "id"}.mergeInto([]byte(text))
		if err != nil || !strings.Contains(string(merged), "cluster: id\n") {
			t.Errorf("%q: got %v and:\n%s", text, err, merged)
		}
	}
}

func TestAContextOfAnotherClusterIsHiddenOnlyOnRequest(t *testing.T) {
	ours, theirs := []byte("contexts: [{name: prod, context: {cluster: id}}]"), []byte("contexts: [{name: prod, context: {cluster: eks}}]")
	for name, c := range map[string]struct {
		files              [][]byte
		isNamed, isRefused bool
	}{
		"in the same file": {files: [][]byte{theirs}, isRefused: true},
		"in a later file":  {files: [][]byte{nil, theirs}, isRefused: true},
		"already hidden":   {files: [][]byte{ours, theirs}},
		"with --name":      {files: [][]byte{theirs}, isNamed: true},
	} {
		if err := (entry{context: "prod", id: "id", isNamed: c.isNamed}).checkName(c.files...); (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestKubectlKeepsTheConfigurationFileOfTheEnvironment(t *testing.T) {
	path := t.TempDir()
	flags, err := connectionFlags(&command.App{Known: &command.Target{}, Env: map[string]string{command.EnvConfig: path}})
	if err != nil || !slices.Contains(flags, "--config="+path) {
		t.Errorf("got %v, %v", flags, err)
	}
}
