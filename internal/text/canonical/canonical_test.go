package canonical

import "testing"

// S1: addresses were stored and compared as they were typed.
func TestIP(t *testing.T) {
	for text, want := range map[string]string{
		"2001:DB8:0:0::0010": "2001:db8::10", "2001:0DB8::/64": "2001:db8::/64", "::FFFF:10.0.0.5": "10.0.0.5",
		"::ffff:a00:0/120": "10.0.0.0/24", "10.0.0.5/24": "10.0.0.5/24", "010.0.0.5": "010.0.0.5", "": "",
	} {
		if got := IP(text); got != want {
			t.Errorf("IP(%q) = %q, want %q", text, got, want)
		}
	}
}
