package harness

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// StartDevAt runs hcpd --dev on a data folder, with its own simulator and with its clock set to now. It is for recorded
// data, which must not age. The process ends with the test, or earlier when stop is called.
func StartDevAt(t testing.TB, data string, now time.Time) (ready Ready, stop func()) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const adjustable = "-X github.com/lotuscloud/hcp/internal/clock.wrongBy=CLOCK_ERROR"
	check(built.with("hcpd-clock", "github.com/lotuscloud/hcp/cmd/hcpd", "-ldflags", adjustable))
	dir := t.TempDir()
	clockFile, readyFile := filepath.Join(dir, "clock"), filepath.Join(dir, "ready.json")
	check(os.WriteFile(clockFile, []byte(time.Until(now).String()), 0o600))

	env := []string{"CLOCK_ERROR=" + clockFile, "HCP_NOTIFY__ALLOWED_NETWORKS=127.0.0.1", "HCP_PROVIDER__INVENTORY_INTERVAL=1s",
		"HCP_API__RATE=100000", "HCP_API__BURST=100000", "HCP_API__PROJECT_RATE=100000", "HCP_API__PROJECT_BURST=100000"}
	p, err := spawn(env, "hcpd-clock", "--dev", "--data", data,
		"--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--ready-file", readyFile)
	check(err)
	stop = func() {
		if !p.hasEnded() && !p.stop() {
			t.Error("hcpd did not end within 20 s of SIGTERM")
		}
	}
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Logf("hcpd said last:\n%s", p.output.tail(40))
		}
	})
	raw, err := p.awaitFile(readyFile)
	check(err)
	check(json.Unmarshal(raw, &ready))
	return ready, stop
}
