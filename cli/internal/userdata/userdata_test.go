package userdata

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestUsableDataGetsNoWarning(t *testing.T) {
	for _, data := range []string{
		"", "#cloud-config\n", "#cloud-config\r\npackages: [nginx]\r\n", "\n#Cloud-Config\n---\na: 1\n", "#cloud-config\nmotd: “hi”\n",
		"#cloud-config\nwrite_files:\n- content: !!binary /w==\n", "#!/bin/sh\r\ndate\r\n", "#!/usr/bin/env bash\n", "\x1f\x8b\x08",
		"Content-Type: multipart/mixed; boundary=x\nMIME-Version: 1.0\n", "## template: jinja\n#cloud-config\na: {{ b }}\n",
		"#include\nhttps://example.com/a\n", "#include-once\nx\n", "#cloud-boothook\nx\n", "#part-handler\n", "#cloud-config-archive\n- x\n",
		"#cloud-config-jsonp\n[]\n", "#ps1_sysnative\nGet-Date\n", "<powershell>\n</powershell>", `{"ignition": {"version": "3.4.0"}}`,
		"#cloud-config\nruncmd:\n- [wget, -O, -, 'http://h/?a=b']# fetch\n- curl http://h/?a=b\n",
		"#cloud-config\n#\tnote\na: \"x\ty\" #\tnote\nb: |\n  all:\n  \tmake\t\n",
		"#cloud-config\na: &a {x: 1}\nb: &b {y: 1}\nc:\n  <<: *a\n  <<: *b\n",
		"<persist>true</persist>\n<powershell>\nGet-Date\n</powershell>",
	} {
		if got := Warning([]byte(data)); got != "" {
			t.Errorf("%q: %s", data, got)
		}
	}
}

// N15: user data that cloud-init ignores was accepted silently.
func TestTheWarningSaysWhatIsWrong(t *testing.T) {
	for data, want := range map[string]string{
		"\ufeff#cloud-config\na: 1\n":          "byte order mark",
		"\xff\xfe#\x00c\x00":                   "UTF-16",
		"packages: [nginx]\n":                  "the header is missing",
		"# cloud-config\na: 1\n":               "the header is missing",
		"init":                                 "the header is missing",
		`{"packages": []}`:                     "the header is missing",
		"#cloud-config\nruncmd:\n\t- date\n":   "line 3: the line is indented with a tab",
		"#cloud-config\na: 1\na: 2\n":          `line 3: the key "a" is already defined`,
		"#cloud-config\na: B\xfcro\n":          "line 2: the text is not UTF-8",
		"#cloud-config\npackages:[nginx]\n":    "expects a YAML map",
		"#cloud-config packages: [nginx]\n":    "same line as the header",
		`#cloud-config\npackages: [nginx]`:     "same line as the header",
		"#cloud-config runcmd:\n  - date\n":    "same line as the header",
		"#!/bin/sh apt-get install -y nginx\n": "same line as the header",
		"\n#!/bin/sh\ndate\n":                  "white space precedes #!",
		base64.StdEncoding.EncodeToString([]byte("#cloud-config\n")) + "\n": "base64",
	} {
		if got := Warning([]byte(data)); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", data, got, want)
		}
	}
}

// Data that cloud-init discards got no warning, because HCP's parser and header test were more tolerant.
func TestWhatOnlyCloudInitRefuses(t *testing.T) {
	for data, want := range map[string]string{
		"#cloud-config\nruncmd:\n- date\n\t\n":                   "line 4: a tab",
		"#cloud-config\r\na: '\t'\r\nb: c\t\r\n":                 "line 3: a tab",
		"#cloud-config\na:\t\n  b: 1\n":                          "line 2: a tab",
		"#cloud-config\na: \"b\"\t# note\nc: 1\n":                "line 2: a tab",
		"#cloud-config\n{\n\t\"a\": 1\n}":                        "line 3: a tab",
		"#cloud-config\nruncmd:\n-\tdate\n":                      "line 3: a tab",
		"#cloud-config\na: |\n  \x1b[32m\n":                      "line 3: the control character U+001B",
		"#cloud-config\n# \u0080\n":                              "line 2: the control character U+0080",
		"#cloud-config\nruncmd:\n- [curl, http://h/?a=b]\n":      "line 3: a value with ? needs quotes",
		"## template:jinja\n#cloud-config\n":                     `exactly "## template: jinja"`,
		"Content-Type: multipart/mixed; boundary=x\n\n--x\n":     "the MIME-Version header is missing",
		"\ufeffContent-Type: multipart/mixed\nMIME-Version: 1.0": "byte order mark",
		"#cloud-config\nmail: 'MIME-Version: 1.0'\na: [\n":       "not a valid YAML document",
	} {
		if got := Warning([]byte(data)); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", data, got, want)
		}
	}
}
