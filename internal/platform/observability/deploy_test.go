package observability

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/lotuscloud/hcp/internal/services"
)

const deployed = "../../../deploy/observability"

// expressions are those of all dashboards and alerts, by where they stand.
func expressions(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	pages, err := filepath.Glob(deployed + "/dashboards/*.json")
	if err != nil || len(pages) < 5 {
		t.Fatalf("%d dashboards, %v", len(pages), err)
	}
	for _, page := range pages {
		var d struct {
			Panels []struct {
				Title   string
				Targets []struct{ Expr string }
			}
		}
		if raw, err := os.ReadFile(page); err != nil || json.Unmarshal(raw, &d) != nil {
			t.Fatalf("%s: %v", page, err)
		}
		for _, p := range d.Panels {
			for i, q := range p.Targets {
				out[fmt.Sprintf("%s, %s, %d", filepath.Base(page), p.Title, i)] = q.Expr
			}
		}
	}
	for _, r := range rules(t) {
		out["rule "+r.Alert+r.Record] = r.Expr
	}
	return out
}

type alert struct {
	Alert       string
	Record      string
	Expr        string
	Annotations map[string]string
}

func alerts(t *testing.T) []alert {
	t.Helper()
	return slices.DeleteFunc(rules(t), func(a alert) bool { return a.Alert == "" })
}

// rules returns the alerts and the recording rules.
func rules(t *testing.T) []alert {
	t.Helper()
	var rules struct{ Groups []struct{ Rules []alert } }
	if raw, err := os.ReadFile(deployed + "/alerts.yaml"); err != nil || yaml.Unmarshal(raw, &rules) != nil || len(rules.Groups) != 1 {
		t.Fatalf("the alerts cannot be read: %v", err)
	}
	return rules.Groups[0].Rules
}

var metricName = regexp.MustCompile(`\bhcp[_:][a-z_:]+\b`)

func TestDashboardsAndAlertsAskForMetricsThatExist(t *testing.T) {
	known := map[string]bool{}
	for _, m := range NewObserver("", nil, services.Metrics()...).Catalogue() {
		known[m.Name] = m.Kind != "histogram"
		for _, part := range []string{"_bucket", "_count", "_sum"} {
			known[m.Name+part] = m.Kind == "histogram"
		}
	}
	for _, r := range rules(t) {
		known[r.Record] = true
	}
	for at, expr := range expressions(t) {
		names := metricName.FindAllString(expr, -1)
		if len(names) == 0 {
			t.Errorf("%s asks for no metric of HCP: %s", at, expr)
		}
		for _, name := range names {
			if !known[name] {
				t.Errorf("%s asks for %s, which hcpd does not have", at, name)
			}
		}
	}
}

// promtool runs it; it comes with the Debian package prometheus.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	out, err := exec.Command("promtool", args...).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) && os.Getenv("HCP_REQUIRE_PROMTOOL") != "1" {
		t.Skip("promtool is not installed")
	}
	if err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestPrometheusReadsEveryExpression(t *testing.T) {
	type rule struct {
		Record string `json:"record"`
		Expr   string `json:"expr"`
	}
	var rules []rule
	for _, expr := range expressions(t) {
		rules = append(rules, rule{fmt.Sprintf("r%d", len(rules)), expr})
	}
	raw, err := json.Marshal(map[string]any{"groups": []any{map[string]any{"name": "all", "rules": rules}}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "rules.json") // JSON is YAML
	if err := os.WriteFile(file, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "check", "rules", file)
}

func TestAlertsFireWhenTheyShould(t *testing.T) {
	cases, err := os.ReadFile(deployed + "/alerts_test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range alerts(t) {
		if n := len(regexp.MustCompile(`alertname: `+a.Alert+`\b`).FindAll(cases, -1)); n < 2 {
			t.Errorf("%s is tried %d times, want once quiet and once firing", a.Alert, n)
		}
	}
	promtool(t, "test", "rules", deployed+"/alerts_test.yaml")
}

func TestEachAlertSaysWhatToType(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operators/alerts.md")
	if err != nil {
		t.Fatal(err)
	}
	sections := map[string]string{}
	for _, s := range strings.Split(string(page), "\n## ")[1:] {
		title, text, _ := strings.Cut(s, "\n")
		sections[title] = text
	}
	for _, a := range alerts(t) {
		if want := "docs/operators/alerts.md#" + strings.ToLower(a.Alert); a.Annotations["runbook"] != want {
			t.Errorf("%s leads to %q, want %q", a.Alert, a.Annotations["runbook"], want)
		}
		if want := "https://github.com/lotuscloud/hcp/blob/main/" + a.Annotations["runbook"]; a.Annotations["runbook_url"] != want {
			t.Errorf("%s links to %q, want %q", a.Alert, a.Annotations["runbook_url"], want)
		}
		if !strings.Contains(sections[a.Alert], "```sh\n") {
			t.Errorf("docs/operators/alerts.md has no commands for %s", a.Alert)
		}
		delete(sections, a.Alert)
	}
	for title := range sections {
		t.Errorf("docs/operators/alerts.md has a section %q of no alert", title)
	}
}
