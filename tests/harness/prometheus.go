package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// Prometheus is a real Prometheus server on loopback.
type Prometheus struct {
	t        testing.TB
	url, dir string
	// repeated has, for each rule whose last evaluation repeated an instant, the time of that evaluation.
	repeated map[string]time.Time
}

// The scrape timeout cannot exceed the interval, and a scrape may wait two seconds for a readiness check.
const prometheusConfig = `
global: {scrape_interval: 3s, scrape_timeout: 3s, evaluation_interval: 1s}
rule_files: [rules.yaml]
scrape_configs:
  - job_name: hcp
    file_sd_configs: [{files: [targets.json], refresh_interval: 1s}]
`

// StartPrometheus starts a server that scrapes the nodes and evaluates the rules. It ends with the test.
func StartPrometheus(t testing.TB, rules string, nodes ...*Node) *Prometheus {
	t.Helper()
	return startPrometheus(t, prometheusConfig, rules, nodes)
}

// StartPrometheusWith starts a server with the given configuration file.
func StartPrometheusWith(t testing.TB, config string) *Prometheus {
	t.Helper()
	return startPrometheus(t, config, "", nil)
}

func startPrometheus(t testing.TB, config, rules string, nodes []*Node) *Prometheus {
	t.Helper()
	testenv.NeedTools(t, "prometheus")
	ports, err := freePorts(t, 1)
	if err != nil {
		t.Fatal(err)
	}
	p := &Prometheus{t: t, url: "http://" + ports[0], dir: t.TempDir()}
	for name, content := range map[string]string{"prometheus.yml": config, "rules.yaml": rules} {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.SetTargets(nodes...)

	cmd := exec.Command("prometheus", "--config.file", filepath.Join(p.dir, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(p.dir, "data"), "--web.listen-address", ports[0], "--log.level", "warn")
	log := &output{}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("Prometheus logged:\n%s", log.tail(20))
		}
	})
	Eventually(t, time.Minute, "Prometheus answers queries", func() string {
		if err := p.get("query?query=up", new(any)); err != nil {
			return err.Error()
		}
		return ""
	})
	return p
}

// Instance is the value of the label instance on the node's series.
func (n *Node) Instance() string { return strings.TrimPrefix(n.AdminURL, "http://") }

// SetTargets replaces the nodes that are scraped.
func (p *Prometheus) SetTargets(nodes ...*Node) {
	p.t.Helper()
	var targets []string
	for _, n := range nodes {
		targets = append(targets, n.Instance())
	}
	raw, err := json.Marshal([]map[string]any{{"targets": targets}})
	if err == nil {
		err = atomicfile.WriteFile(filepath.Join(p.dir, "targets.json"), raw, atomicfile.AnyMode)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// Query returns the labels of each series in the result of an instant query.
func (p *Prometheus) Query(expr string) (series []map[string]string) {
	p.t.Helper()
	var data struct {
		Result []struct{ Metric map[string]string }
	}
	if err := p.get("query?query="+url.QueryEscape(expr), &data); err != nil {
		p.t.Fatalf("%s: %v", expr, err)
	}
	for _, r := range data.Result {
		series = append(series, r.Metric)
	}
	return series
}

// Alert is a pending or firing alert. One that resolves and returns has a new ActiveAt.
type Alert struct {
	Labels, Annotations map[string]string
	State               string
	ActiveAt            time.Time
}

// Alerts returns the alerts that are pending or firing. It fails the test if a rule cannot be evaluated.
func (p *Prometheus) Alerts() (alerts []Alert) {
	p.t.Helper()
	var data struct {
		Groups []struct {
			Rules []struct {
				Name, Query, LastError string
				LastEvaluation         time.Time
				Alerts                 []Alert
			}
		}
	}
	if err := p.get("rules", &data); err != nil {
		p.t.Fatal(err)
	}
	repeated := map[string]time.Time{}
	for _, g := range data.Groups {
		for _, r := range g.Rules {
			// After a late tick, Prometheus can evaluate one instant twice. A faulty rule also fails at the next one.
			key := r.Name + " " + r.Query
			earlier, hasFailed := p.repeated[key]
			switch isFirst := !hasFailed || earlier.Equal(r.LastEvaluation); {
			case isFirst && strings.Contains(r.LastError, "duplicate sample for timestamp"):
				repeated[key] = r.LastEvaluation
			case r.LastError != "":
				p.t.Fatalf("the rule %s failed: %s", r.Name, r.LastError)
			}
			alerts = append(alerts, r.Alerts...)
		}
	}
	p.repeated = repeated
	return alerts
}

// EvaluatedAt returns when the last complete evaluation of the rules began.
func (p *Prometheus) EvaluatedAt() time.Time {
	p.t.Helper()
	var data struct {
		Groups []struct{ LastEvaluation time.Time }
	}
	if err := p.get("rules", &data); err != nil || len(data.Groups) == 0 {
		p.t.Fatalf("found no rules: %v", err)
	}
	return data.Groups[0].LastEvaluation
}

func (p *Prometheus) get(path string, data any) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+"/api/v1/"+path, nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	body := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(res.Body).Decode(&body); err != nil {
		return fmt.Errorf("%s: %w", res.Status, err)
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", res.Status, body.Error)
	}
	return nil
}
