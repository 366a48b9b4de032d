package config

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/text/textfile/textfiletest"
)

func TestAFileMeansWhatWasWrittenInEveryEncoding(t *testing.T) {
	const file = `%YAML 1.2
---
node: 010
pprof: yes
log:
  # level: debug
trusted_proxies:
  - 10.0.0.1
  - 10.0.0.2
jobs:
  queue: 020
  <<: {queue: 3, undo_tries: 4.0}
history.keep: 30d
images: {max_gib: 1TiB}
`
	want := Default("/data")
	want.Node, want.Pprof, want.Access.TrustedProxies = "010", true, "10.0.0.1,10.0.0.2"
	want.JobQueue, want.UndoTries, want.HistoryKeep, want.Images.MaxGiB = 20, 4, 720*time.Hour, 1024
	for name, raw := range textfiletest.Variants(file) {
		if got, err := load(t, string(raw), nil); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestAnAmbiguousFileIsRefusedWithItsLine(t *testing.T) {
	for file, want := range map[string]string{
		"node: a\n---\njobs:\n  queue: 20\n":      "line 3: a second YAML document",
		"log.level: info\nlog:\n  level: debug\n": "line 3: log.level is already set on line 1",
		"node: [a, b]\n":                          "line 1: node: expected a single value, got a list",
		"log: debug\n":                            "line 1: expected a map with keys such as log.level, got a string",
		"node: a\njbos:\n  queue: 1\n":            `line 2: unknown key "jbos.queue"; did you mean jobs.queue?`,
		"\njobs:\n  queue:\n":                     "line 3: jobs.queue: ",
		"data: “/srv/hcp”\n":                      "line 1: the value is in typographic quotes",
	} {
		if _, err := load(t, file, nil); err == nil || !strings.Contains(err.Error(), "hcp.yaml is not valid: "+want) {
			t.Errorf("%q: got %v, want %s", file, err, want)
		}
	}
}

// Every setting is tried, so that a new one cannot parse its value in a way of its own.
func TestEverySettingTakesTheUsualSpellings(t *testing.T) {
	for _, s := range Settings() {
		for _, same := range [][2]string{{"10", "010"}, {"1000", "1_000"}, {"48h", "2d"}, {"true", "on"}} {
			plain, spelled := Default("/data"), Default("/data")
			isText := s.apply(&plain, "http://x y") == nil
			if isText || s.apply(&plain, same[0]) != nil {
				continue
			}
			if err := s.apply(&spelled, same[1]); err != nil || s.get(&spelled) != s.get(&plain) {
				t.Errorf("%s: %s gives %q, %v; want %q", s.Key, same[1], s.get(&spelled), err, s.get(&plain))
			}
		}
		if strings.Contains(s.Usage, "comma") {
			c := Default("/data")
			if err := c.fromYAML([]byte(s.Key+": []"), Settings()); err != nil {
				t.Errorf("%s is comma-separated but takes no list: %v", s.Key, err)
			}
		}
	}
}

// N21: hcpd warned about the variables of hcpctl.
func TestTheVariablesOfHcpctlAreIgnoredSilently(t *testing.T) {
	if _, err := Load(Default("/data"), nil, []string{"HCP_PROGRESS=plain", "HCP_OUTPUT=json"}, func(w string) { t.Error(w) }); err != nil {
		t.Error(err)
	}
}

// What is read from any file can be printed and read back unchanged.
func FuzzFile(f *testing.F) {
	f.Add([]byte("node: 010\nlog:\njobs: {queue: 0x10, <<: {job_timeout: 1d}}\ntrusted_proxies: [10.0.0.1]\n"))
	f.Add(textfiletest.Variants("data: \"a\\tb\"\n")["utf16le-crlf"])
	f.Fuzz(func(t *testing.T, raw []byte) {
		c, again := Default("/data"), Default("/data")
		if c.fromYAML(raw, Settings()) != nil {
			return
		}
		var first, second bytes.Buffer
		_ = Print(&first, c)
		err := again.fromYAML(first.Bytes(), Settings())
		if _ = Print(&second, again); err != nil || first.String() != second.String() {
			t.Errorf("%v\n%s\n%s", err, &first, &second)
		}
	})
}
