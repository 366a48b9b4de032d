package config

import (
	"slices"
	"strings"
	"testing"
)

func TestNotifyListsAreValidated(t *testing.T) {
	c, err := load(t, "notify:\n  allowed_networks: [10.1.2.3/16, '::1']\n  sms:\n    prefixes: [+49, +1202]\n", nil)
	if err != nil || !slices.Equal(c.Notify.Prefixes(), []string{"+49", "+1202"}) || c.Notify.Networks()[0].String() != "10.1.0.0/16" {
		t.Errorf("loaded %+v, %v", c.Notify, err)
	}
	for _, line := range []string{"notify.allowed_networks: intranet", `notify.email.domains: ","`, "notify.email.domains: '@example.com'", "notify.sms.prefixes: 49"} {
		if _, err := load(t, line+"\n", nil); err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}

func TestTheSMSGatewaysCredentialsAreNotShown(t *testing.T) {
	c := Config{Notify: Notify{SMSURL: "https://hcp:secret@sms.example.com/send?key=secret&to={to}", SMSBody: "key=secret&to={to}"}}
	for _, s := range Settings() {
		if strings.Contains(s.Value(c), "secret") {
			t.Errorf("%s shows %s", s.Key, s.Value(c))
		}
	}
}

func TestInitDoesNotWriteAHiddenGateway(t *testing.T) {
	for gateway, isWritten := range map[string]bool{"https://sms.example.com/{id}": true, "https://sms.example.com/?to={to}&text={text}": false} {
		var file strings.Builder
		c := Config{Notify: Notify{SMSURL: gateway}}
		if err := Init(&file, c, Config{}); (err == nil) != isWritten || strings.Contains(file.String(), gateway) != isWritten {
			t.Errorf("Init with %s = %v", gateway, err)
		}
	}
}
