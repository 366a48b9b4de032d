package archtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Every first build downloads and compiles what the programs link. A library can bring in a module that no file of
// ours imports, so this rule asks the go command instead of reading the source.
func TestProgramsDoNotLinkCostlyPackages(t *testing.T) {
	const grpc = "HCP does not use gRPC; internal/platform/observability has an OTLP/HTTP client without it"
	const server = "only hcpd needs it"
	forbidden := map[string]map[string]string{
		"hcpd": {
			"google.golang.org/grpc":                 grpc,
			"github.com/grpc-ecosystem/grpc-gateway": grpc,
			"github.com/vmware/govmomi/simulator":    "only tests need it",
		},
		"hcpctl": {
			"google.golang.org":      server,
			"go.opentelemetry.io":    server,
			"cel.dev":                server,
			"modernc.org":            server,
			"github.com/jackc":       server,
			"github.com/nats-io":     server,
			"github.com/gofiber":     server,
			"github.com/vmware":      server,
			"github.com/prometheus":  server,
			"github.com/tink-crypto": server,
		},
	}
	// The test cache sees only the files that this process reads: go.mod here, and the source in TestHouseRules.
	if _, err := os.ReadFile("../../../go.mod"); err != nil {
		t.Fatal(err)
	}
	for program, reasons := range forbidden {
		var stderr strings.Builder
		list := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`, module+"/cmd/"+program)
		list.Stderr = &stderr
		out, err := list.Output()
		if err != nil || len(out) == 0 {
			t.Fatalf("cannot list the packages of %s: %v\n%s", program, err, &stderr)
		}
		for line := range strings.Lines(string(out)) {
			importer, imported, _ := strings.Cut(line, " ")
			for _, path := range strings.Fields(imported) {
				for prefix, reason := range reasons {
					if within(path, prefix) && !within(importer, prefix) {
						t.Errorf("%s links %s through %s: %s", program, path, importer, reason)
					}
				}
			}
		}
	}
}
