package settings

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/platform/config"
)

var defaults = config.Default("/data").With(All())

func load(t *testing.T, file string, args ...string) (config.Config, error) {
	path := filepath.Join(t.TempDir(), "hcp.yaml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	return config.Load(defaults, append(args, "--config", path), nil, func(string) {})
}

func TestNotifyListsAreValidated(t *testing.T) {
	c, err := load(t, "notify:\n  allowed_networks: [10.1.2.3/16, '::1']\n  sms:\n    prefixes: [+49, +1202]\n")
	n := Senders(c)
	if err != nil || !slices.Equal(n.SMS.Prefixes, []string{"+49", "+1202"}) || n.Guard.Allowed[0].String() != "10.1.0.0/16" {
		t.Errorf("loaded %+v, %v", n, err)
	}
	for _, line := range []string{
		"notify.allowed_networks: intranet", `notify.email.domains: ","`, "notify.email.domains: '@example.com'", "notify.sms.prefixes: 49",
	} {
		if _, err := load(t, line+"\n"); err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}

func TestTheSMSGatewaysCredentialsAreNotShown(t *testing.T) {
	c, err := load(t, "", "--notify.sms.url=https://hcp:secret@sms.example.com/send?key=secret&to={to}",
		"--notify.sms.body=key=secret&to={to}")
	if sms := Senders(c).SMS; err != nil || !strings.Contains(sms.URL, "secret") || !strings.Contains(sms.Body, "secret") {
		t.Fatalf("loaded %+v, %v", sms, err)
	}
	for _, s := range c.Settings() {
		if strings.Contains(s.Value(c), "secret") {
			t.Errorf("%s shows %s", s.Key, s.Value(c))
		}
	}
}

func TestInitDoesNotWriteAHiddenGateway(t *testing.T) {
	for gateway, isWritten := range map[string]bool{
		"https://sms.example.com/{id}":                 true,
		"https://sms.example.com/?to={to}&text={text}": false,
	} {
		var file strings.Builder
		c, err := load(t, "", "--notify.sms.url="+gateway)
		if err != nil {
			t.Fatal(err)
		}
		if err := config.Init(&file, c, defaults); (err == nil) != isWritten || strings.Contains(file.String(), gateway) != isWritten {
			t.Errorf("Init with %s = %v", gateway, err)
		}
	}
}
