package hyperv_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/drivers/hyperv"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
)

// TestLive runs the conformance suite on the hosts that the environment names, as
// docs/operators/hyperv.md describes. Without such hosts, it checks that the same variables
// lead to simulated ones.
func TestLive(t *testing.T) {
	isReal := os.Getenv("HCP_HYPERV_URL") != ""
	if !isReal {
		cfg, file := hypervtest.Start(t, hypervtest.Options{}).Config(), filepath.Join(t.TempDir(), "credentials.json")
		ok(t, os.WriteFile(file, cfg.Credentials, 0o600))
		t.Setenv("HCP_HYPERV_URL", cfg.Endpoint)
		t.Setenv("HCP_HYPERV_CREDENTIALS", file)
		t.Setenv("HCP_HYPERV_IMAGE", hypervtest.Image)
		t.Setenv("HCP_HYPERV_OPTIONS", "path="+cfg.Options["path"]+",network="+hypervtest.Switch)
	}
	env := liveEnv(t)
	d := env.Open(t).(*hyperv.Driver)
	defer func() { ok(t, d.Close()) }()
	ok(t, d.Check(t.Context()))
	_, err := d.Probe(t.Context())
	ok(t, err)
	ok(t, d.CheckArtefact(t.Context(), env.Image(hcp.FirmwareBIOS)))
	if isReal {
		drivertest.Run(t, env)
	}
}

func liveEnv(t *testing.T) drivertest.Env {
	for _, name := range []string{"HCP_HYPERV_CREDENTIALS", "HCP_HYPERV_IMAGE"} {
		if os.Getenv(name) == "" {
			t.Fatalf("%s is missing; see docs/operators/hyperv.md", name)
		}
	}
	credentials, err := os.ReadFile(os.Getenv("HCP_HYPERV_CREDENTIALS"))
	ok(t, err)
	cfg := drivers.Config{Endpoint: os.Getenv("HCP_HYPERV_URL"), Credentials: credentials, Options: map[string]string{}}
	for pair := range strings.SplitSeq(os.Getenv("HCP_HYPERV_OPTIONS"), ",") {
		if key, value, isPair := strings.Cut(pair, "="); isPair {
			cfg.Options[strings.TrimSpace(key)] = value
		}
	}
	images := map[hcp.Firmware]string{hcp.FirmwareBIOS: os.Getenv("HCP_HYPERV_IMAGE"), hcp.FirmwareUEFI: os.Getenv("HCP_HYPERV_IMAGE_UEFI")}
	return drivertest.Env{
		Open: func(t testing.TB) drivers.Driver {
			d, err := hyperv.Open(context.Background(), cfg) // It also runs in cleanups.
			ok(t, err)
			return d
		},
		Image: func(f hcp.Firmware) string { return images[f] },
		Sizes: hcp.Sizes{VCPUs: 1, MemoryMiB: 1024, DiskGiB: 10}, UserData: []byte("#cloud-config\n"),
		Wait: 10 * time.Minute, Boot: 10 * time.Minute, Poll: time.Second, Creates: 3, GrowsBIOSDiskOffline: true,
		Require: []string{"InstallationIsWrittenBesideTheMarker"}, // The other cluster rules need hooks.
	}
}
