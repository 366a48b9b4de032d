package cli

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// N12: SSH credentials could be given only as JSON, which operators had to build with jq.
func TestKeyFilesBecomeCredentials(t *testing.T) {
	var requests []string
	var sent struct{ Credentials map[string]string }
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			requests = append(requests, r.Method+" "+r.URL.Path)
			if err := json.NewDecoder(r.Body).Decode(&sent); err != nil {
				t.Error(err)
			}
		}
		answer(w, http.StatusOK, hcp.ClusterView{})
	}))
	defer s.Close()
	a, b := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")
	for path, text := range map[string]string{a: "\ufeffA\r\n", b: "B\n"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ssh := map[string]string{"private_key": "A\n", "known_hosts": "B\n"}
	const credentials, endpoint = "POST /v1/ops/clusters/lab/credentials", "qemu+ssh://kvm1/system"
	for _, c := range []struct {
		args, requests []string
		want           map[string]string
	}{
		{[]string{"register", "lab", "--driver", "libvirt", "--endpoint", endpoint, "--ssh-key", a, "--known-hosts", b}, []string{"POST /v1/ops/clusters"}, ssh},
		{[]string{"update", "lab", "--ssh-key", a, "--known-hosts", b}, []string{credentials}, ssh},
		{[]string{"update", "lab", "--endpoint", endpoint, "--ssh-key", a, "--known-hosts", b}, []string{credentials, "PATCH /v1/ops/clusters/lab"}, ssh},
		{[]string{"credentials", "lab", "--tls-ca", a, "--tls-cert", b, "--tls-key", a}, []string{credentials}, map[string]string{"ca": "A\n", "client_cert": "B\n", "client_key": "A\n"}},
	} {
		requests, sent.Credentials = nil, nil
		newRun(t).against(s.URL).hcpctl(append([]string{"cluster"}, c.args...)...).expect(t, 0, "", "")
		if !slices.Equal(requests, c.requests) || !maps.Equal(sent.Credentials, c.want) {
			t.Errorf("%v sent %v with %q", c.args, requests, sent.Credentials)
		}
	}
	for message, flags := range map[string][]string{
		"--known-hosts requires --ssh-key": {"--known-hosts", b},
		"--tls-cert requires --tls-key":    {"--tls-ca", a, "--tls-cert", b},
		"cannot be combined":               {"--ssh-key", a, "--known-hosts", b, "--credentials-stdin"},
		"cannot read --ssh-key":            {"--ssh-key", a + ".missing", "--known-hosts", b},
	} {
		newRun(t).against(s.URL).hcpctl(append([]string{"cluster", "credentials", "lab"}, flags...)...).expect(t, 2, "", message)
	}
}
