package archtest

import "strings"

// module is the path of this repository's module.
const module = "github.com/lotuscloud/hcp"

// domain is the folder of the domain package. The root package only forwards to it, for other modules.
const domain = "domain/hcp"

// serviceCommands are the folders with the hcpctl commands of a service.
const serviceCommands = "internal/services/*/commands"

// clientSide are the folders of hcpctl. Of a service they may import only the commands.
var clientSide = []string{"cli", "internal/clients", serviceCommands}

// MaxLines is how long a file of Go may be; generated files are excepted.
const MaxLines = 400

// imports says which folders of the module a folder may import. The longest
// matching key counts for a package; an entry allows a folder and, with /..., what
// is below it. The domain, internal/... and the folder itself are always
// allowed but where stated otherwise. Test files may import more: see mayImport.
var imports = map[string][]string{
	domain:                          {}, // standard library only
	"internal":                      {"persistence", "transport", "drivers"},
	"internal/engine/admission":     {"persistence", "api/v1", "api/policy"},
	"internal/compute/moveplan":     {"drivers", "api/v1"},
	"internal/engine/annex":         {"persistence", "persistence/sqlstore"},
	"internal/engine/parts":         {"api/v1"},
	"internal/engine/children":      {"persistence", "api/v1"},
	"internal/services":             {"persistence", "transport", "drivers", "api/v1", "api/auth"},
	"internal/compute/verify":       {"drivers", "api/v1"},
	"internal/compute/verification": {"persistence", "api/v1"},
	"internal/compute/drain":        {"persistence", "api/v1"},
	"internal/engine/kindtest": {"actors/node", "actors/provider", "actors/vm", "cluster", "transport", "persistence/...",
		"drivers", "drivers/sim", "drivers/sim/simctl"},
	"internal/engine/bulk":          {"persistence", "api/v1"},
	"internal/events/eventbus":      {"persistence", "transport", "api/v1"},
	"internal/events/eventconsumer": {"persistence", "transport", "api/v1"},
	"docs":                          {},
	"deploy/examples":               {"api/client", "api/v1"},
	"internal/engine/graph":         {"persistence", "api/v1", "api/auth"},
	"internal/engine/kind":          {"persistence", "api/v1"},
	"internal/clients":              {"api/client", "api/v1"},
	serviceCommands:                 {"api/client", "api/v1"},
	"internal/compute/vmmetrics":    {"persistence", "transport", "drivers", "api/v1"},
	"internal/rest":                 {"persistence", "api/v1", "api/auth", "api/wire", "api/reference"},
	"internal/services/*/routes":    {"persistence", "api/v1", "api/auth"},
	"internal/services/*/server":    {"persistence", "api/auth"},
	"internal/engine/resource":      {},
	"internal/clock":                {},
	"internal/dev/archtest":         {},
	"internal/dev/hcpgen":           {"..."}, // not in cmd, so that go install ./cmd/... leaves it out
	"internal/dev/sdkgen":           {"api/v1"},
	"internal/dev/sqlitetest":       {"persistence/sqlite"},
	"persistence":                   {"persistence/..."},
	"transport":                     {"transport/..."},
	"drivers": {"drivers", "drivers/internal/...", "drivers/line", "drivers/nocloud",
		"drivers/sim/simapi", "transport/rfb"},
	"drivers/hyperv/hypervtest": {"drivers", "drivers/internal/...", "drivers/sim/simapi", "drivers/sim/simctl"},
	"cluster":                   {"transport", "persistence"},
	"audit":                     {"persistence"},
	"images":                    {"persistence"},
	"actors":                    {"actors/...", "persistence", "drivers", "transport", "cluster"},
	"api":                       {"api/...", "persistence", "transport", "transport/rfb", "transport/spice/...", "docs"},
	"api/client":                {"api/v1"},
	"api/v1":                    {},
	"cli": {"cli/internal/...", "cli/manifest", "transport/rfb", "transport/spice", "api/client", "api/v1",
		"drivers/sim/simctl", "drivers/sim/simapi", "cli/tui/..."},
	"cli/manifest":                      {"api/client", "api/v1"}, // knows no command line
	"cli/tui":                           {"api/client", "api/v1", "cli/tui/..."},
	"cli/tui/data":                      {"api/client", "api/v1"},
	"cli/tui/model":                     {"cli/tui/data"}, // no server, no screen
	"cli/tui/views":                     {"cli/tui/data", "cli/tui/model"},
	"cmd":                               {"..."},
	"cmd/terraform-provider-lotuscloud": {"cmd/terraform-provider-lotuscloud/...", "api/client", "api/v1"},
	"tests": {"tests/...", "api/v1", "api/client", "drivers/sim/simctl", "drivers/sim/simapi",
		"drivers/hyperv/hypervtest", "drivers/proxmox/proxmoxtest", "persistence/postgres/pgtest"},
	"tests/load":   {"persistence", "persistence/sqlite", "persistence/flushrate"},
	"tests/script": {"api", "cli"},

	// It backs up the store itself.
	"internal/services/backups/selfbackup": {"persistence", "persistence/backup", "persistence/secrets", "api/v1"},

	// It gives machines the seed that a driver would.
	"internal/services/servicevms/agent/agenttest": {"drivers", "drivers/nocloud"},

	// It runs the steps of a move on each driver.
	"drivers/drivertest": {"actors/saga", "actors/steps", "drivers", "drivers/nocloud", "drivers/sim/simapi", "drivers/sim/simctl"},
}

// siblings are folders whose children are strangers to each other: one driver
// never imports another. A child may import its own sub-folders.
var siblings = []string{"drivers"}

// sharedBySiblings are those among them that others may import, as far as imports says so.
var sharedBySiblings = []string{"drivers/internal/rfbserver", "drivers/internal/faultctl", "drivers/internal/capabilities",
	"drivers/internal/providerid", "drivers/internal/imagestream", "drivers/internal/hoststats", "drivers/internal/settings",
	"drivers/internal/sshauth", "drivers/internal/rawread", "drivers/line", "drivers/nocloud", "drivers/sim/simapi", "drivers/sim/simctl"}

// vendors says in which folders a module may be imported. Absent: anywhere.
var vendors = map[string][]string{
	"github.com/gofiber/":            {"api", "internal/rest"},
	"github.com/valyala/":            {"api", "internal/rest"},
	"github.com/danielgtaylor/huma/": {"api", "internal/rest"},
	"github.com/golang-jwt/":         {"api"},
	"github.com/MicahParks/":         {"api"},
	"github.com/coreos/":             {"api", "internal/clients/command"},
	"github.com/asynkron/":           {"actors"},
	"github.com/nats-io/":            {"transport", "docs/examples", "tests/chaos", "tests/e2e"},
	"modernc.org/":                   {"persistence"},
	"github.com/jackc/": {
		"persistence", "tests/load", "tests/harness/patroni", "tests/services", "internal/services/databases/guest", "deploy/examples",
	},
	"go.mongodb.org/":                    {"internal/services/databases/mongodb/guest"},
	"github.com/pressly/goose":           {"persistence"},
	"github.com/rabbitmq/":               {"tests/load"},
	"github.com/tink-crypto/":            {"persistence", agentBucket, "internal/services/keyvault"},
	"github.com/spf13/":                  clientSide,
	"github.com/charmbracelet/":          {"cli/tui"},
	"charm.land/":                        {"cli/tui"},
	"github.com/digitalocean/go-libvirt": {"drivers/libvirt"},
	"libvirt.org/":                       {"drivers/libvirt"},
	"github.com/kdomanski/":              {"drivers/libvirt"},
	"github.com/luthermonson/":           {"drivers/proxmox"},
	"github.com/vmware/":                 {"drivers/vsphere"},
	"github.com/coder/websocket":         {"drivers/proxmox", "drivers/vsphere", "api"},
	"github.com/hashicorp/yamux":         {"api"},
	"github.com/masterzen/":              {"drivers/hyperv"},
	"github.com/Azure/go-ntlmssp":        {"drivers/hyperv"},
	"github.com/jcmturner/":              {"drivers/hyperv"},
	"github.com/prometheus/":             {"internal/platform/observability", "internal/compute/vmmetrics", "cmd"},
	"github.com/hashicorp/terraform-":    {"cmd/terraform-provider-lotuscloud"},
	"github.com/sony/gobreaker":          {"actors"},
	"cel.dev/":                           {"api/policy"},

	"github.com/aws/": {"internal/services/buckets/rgw", "internal/services/backups/backuptarget", "internal/dev/cephtest", agentBucket,
		"internal/services/edge/origin", "tests/servicebus"},
}

const agentBucket = "internal/services/servicevms/agent/bucket"

// clockFuncs of package time read the clock or wait; only internal/clock may.
var clockFuncs = []string{"Now", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Since", "Until"}

// deadlineSetters give a socket the time at which it gives up.
var deadlineSetters = []string{"SetDeadline", "SetReadDeadline", "SetWriteDeadline"}

// passesDescriptors are libvirt calls that corrupt the connection for good.
var passesDescriptors = []string{"DomainOpenGraphics", "DomainOpenGraphicsFd", "DomainOpenGraphicsFD", "DomainCreateWithFiles",
	"DomainCreateXMLWithFiles", "DomainFdAssociate", "DomainFDAssociate"}

// vagueNames say nothing about what is inside.
var vagueNames = []string{"util", "utils", "common", "helper", "helpers", "misc", "shared"}

// isRESTCode reports whether the folder has a part of the API server, which only package api may assemble.
func isRESTCode(dir string) bool {
	return within(dir, "api/internal") || within(dir, "internal/rest") || within(dir, "internal/services") && strings.HasSuffix(dir, "/routes")
}

// isTestCode: files of tests, and packages that exist for tests only.
func isTestCode(path string) bool {
	dir, file := split(path)
	return strings.HasSuffix(file, "_test.go") || within(dir, "tests") || within(dir, "internal/dev/archtest") ||
		strings.HasSuffix(dir, "test") || strings.Contains(dir, "test/internal/") || strings.HasSuffix(dir, "flushrate")
}

func split(path string) (dir, file string) {
	if i := strings.LastIndexByte(path, '/'); i >= 0 {
		return path[:i], path[i+1:]
	}
	return ".", path
}

// within reports whether dir is folder or below it. A * in folder stands for one name.
func within(dir, folder string) bool {
	if parent, below, isPattern := strings.Cut(folder, "/*/"); isPattern {
		rest, isInParent := strings.CutPrefix(dir, parent+"/")
		_, rest, _ = strings.Cut(rest, "/")
		return isInParent && within(rest, below)
	}
	return folder == "." || dir == folder || strings.HasPrefix(dir, folder+"/")
}
