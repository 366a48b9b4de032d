package config

import "testing"

// GW2: there was no setting for the public URL.
func TestPublicURLIsValidatedAndCanonical(t *testing.T) {
	for in, want := range map[string]string{
		"":                                       "",
		"https://cloud.example.org/":             "https://cloud.example.org",
		"HTTPS://Cloud.Example.org:443/Compute/": "https://cloud.example.org/Compute",
		"http://[::1]:8080/a/v1.2":               "http://[::1]:8080/a/v1.2",
		"http://cloud:443/consoles":              "http://cloud:443/consoles",
	} {
		if got, err := canonicalPublicURL(in); err != nil || got != want {
			t.Errorf("%q: got %q (%v), want %q", in, got, err, want)
		}
	}
	for _, in := range []string{"/compute", "cloud.example.org", "ftp://cloud", "https://", "https://u:p@cloud", "https://cloud/?", "https://cloud#a",
		"https://cloud:99999", "https://cloud//a", "https://cloud/a/../b", "https://cloud/a b", "https://cloud/a%2Fb", "https://cloud/v1", "https://cloud/console/a"} {
		if got, err := canonicalPublicURL(in); err == nil {
			t.Errorf("%q was accepted as %q", in, got)
		}
	}
}
