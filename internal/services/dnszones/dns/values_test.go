package dns_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

// The tests of package powerdns cover the values that are accepted.
func TestInvalidValuesAreRefused(t *testing.T) {
	label := strings.Repeat("a", 63) + "."
	for recordType, values := range map[string][]string{
		"A":     {"", "192.0.2", "192.0.2.01", "192.0.2.1/32", "::1", "::ffff:192.0.2.1"},
		"AAAA":  {"192.0.2.1", "::ffff:192.0.2.1", "fe80::1%eth0"},
		"CNAME": {"", ".", "@", "www", "192.0.2.1", "*.example.com", "a..com", "a.com..", `a\.b.com`, "a/b.com", "a\xff.com", "xn--a.com", "a" + label + "com", strings.Repeat(label, 4)},
		"NS":    {".", "_ns.example.com", "ns-.example.com"},
		"MX":    {"mail.example.com", "65536 mail.example.com", "-1 mail.example.com", "10 192.0.2.1", "10 _a.example.com", "10 a.example.com b"},
		"SRV":   {"1 2 sip.example.com", "1 2 70000 sip.example.com", "1 2 3 sip"},
		"TXT":   {"", "one\ntwo", "a\x00", "a\x7f", "\xff", strings.Repeat("a", 16000)},
		"CAA":   {"0 issue", `0 issue ""`, "256 issue a", "0 is-sue a", `0 issue "a" "b"`, `0 issue a\b`, "0 issue é", "0 issue " + strings.Repeat("a", 256)},
		"SOA":   {"ns.example.com. a.example.com. 1 1 1 1 1"},
		"LUA":   {`A "1"`},
	} {
		for _, value := range values {
			if data, err := dns.ParseValues(recordType, []string{value}); err == nil {
				t.Errorf("%s %.80q was accepted as %.80q", recordType, value, data)
			}
		}
	}
	for recordType, values := range map[string][]string{
		"AAAA": {"2001:db8::1", "2001:DB8:0::1"}, "MX": {"1 a.example.com", "01 A.example.com."}, "CNAME": {"a.example.com", "b.example.com"},
	} {
		if _, err := dns.ParseValues(recordType, values); err == nil {
			t.Errorf("%s %q were accepted together", recordType, values)
		}
	}
}

// A stored name is parsed again with each update, and must not change then.
func FuzzParseName(f *testing.F) {
	for _, seed := range []string{"Example.COM.", "faß.de", "例え。テスト。", "_sip._tcp", "xn--bcher-kva.example", "ａ．ｂ", "xn--abc-.com"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		name, err := dns.ParseName(text)
		if again, errAgain := dns.ParseName(name); err == nil && (errAgain != nil || again != name) {
			t.Errorf("%q became %q, and then %q, %v", text, name, again, errAgain)
		}
	})
}
