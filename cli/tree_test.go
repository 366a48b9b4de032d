package cli

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// leaves are the commands that do something.
func leaves(cmd *cobra.Command) []*cobra.Command {
	if !cmd.HasSubCommands() {
		return []*cobra.Command{cmd}
	}
	var all []*cobra.Command
	if cmd.HasParent() && !command.IsGroup(cmd) {
		all = append(all, cmd)
	}
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() && c.Runnable() || c.HasSubCommands() {
			all = append(all, leaves(c)...)
		}
	}
	return all
}

func testRoot(t *testing.T) *cobra.Command {
	t.Helper()
	return newRoot(command.NewApp(command.Program{Env: command.Environment{}, Kinds: walkedKinds(),
		IO: command.Streams{Out: io.Discard, Err: io.Discard}}))
}

func TestEveryCommandIsDocumented(t *testing.T) {
	for _, cmd := range leaves(testRoot(t)) {
		t.Run(cmd.CommandPath(), func(t *testing.T) {
			if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
				t.Errorf("Short is %q", cmd.Short)
			}
			if n := strings.Count(cmd.Example, "  hcpctl "); n < 2 {
				t.Errorf("%d examples, want at least 2", n)
			}
			if cmd.InheritedFlags().Lookup("output") == nil {
				t.Error("-o is missing")
			}
		})
	}
}

// Every example must be a command line that the parser takes.
func TestEveryExampleParses(t *testing.T) {
	for _, cmd := range leaves(testRoot(t)) {
		for line := range strings.Lines(cmd.Example) {
			words, ok := exampleWords(line)
			if !ok {
				continue
			}
			t.Run(strings.Join(words, " "), func(t *testing.T) {
				at, rest, err := testRoot(t).Find(words)
				if err != nil || at.CommandPath() != cmd.CommandPath() {
					t.Fatalf("it finds %v (%v), want %s", at, err, cmd.CommandPath())
				}
				if err := at.ParseFlags(rest); err != nil {
					t.Fatal(err)
				}
				if at.Args != nil {
					if err := at.Args(at, at.Flags().Args()); err != nil {
						t.Fatal(err)
					}
				}
			})
		}
	}
}

// exampleWords are the words of the first hcpctl command of a shell line.
func exampleWords(line string) (words []string, is bool) {
	line, ok := strings.CutPrefix(strings.TrimSpace(line), "hcpctl ")
	if !ok {
		return nil, false
	}
	if i := strings.Index(line, "$("); i >= 0 {
		if j := strings.Index(line, ")"); j > i {
			line = line[:i] + "job_x" + line[j+1:]
		}
	}
	for _, cut := range []string{" | ", " > ", " < ", " && "} {
		line, _, _ = strings.Cut(line, cut)
	}
	for i, part := range strings.Split(line, "'") { // what stands in quotes is one word
		if i%2 == 0 {
			words = append(words, strings.Fields(part)...)
		} else if strings.HasSuffix(strings.Split(line, "'")[i-1], " ") {
			words = append(words, part)
		} else {
			words[len(words)-1] += part
		}
	}
	return words, true
}

// commandArgs gives each leaf arguments with which it reaches the server. A leaf
// that is missing here fails the test.
var commandArgs = withKindArgs(map[string][]string{
	"graph": {}, "search": {},
	"region list": {}, "region get": {"eu"}, "region init": {"eu"}, "region invite": {"us"}, "region join": {"--join-token-file", "doc.go"},
	"region update": {"us", "--endpoint", "https://cloud.example.org/us"}, "region promote": {}, "region discarded": {},
	"region delete": {"us", "--yes"}, "region leave": {"--yes"},
	"host drain": {"kvm1", "--yes"}, "host drain-status": {"job_1"},
	"cluster verify": {"lab", "--write"}, "cluster verify-status": {"job_1"},
	"network trace": {"--from", "web-1", "--to", "10.0.1.5", "--port", "tcp/443"},

	"vm nic add": {"web-1", "back"}, "vm nic remove": {"web-1", "back"}, "vm logs": {"web-1"}, "vm ssh": {"web-1"},
	"vm security-groups set": {"web-1", "web"}, "vm security-groups add": {"web-1", "web"}, "vm security-groups remove": {"web-1", "web"},
	"vm security-groups clear": {"web-1"}, "vm security-groups rules": {"web-1"},
	"vm move":      {"web-1", "--to-cluster", "lab", "--yes"},
	"cluster gpus": {"lab"}, "gpu-pool list": {}, "gpu-pool get": {"l40s"}, "gpu-pool describe": {"l40s"}, "gpu-pool devices": {"l40s"},
	"gpu-pool create": {"l40s"}, "gpu-pool delete": {"l40s", "--yes"},
	"gpu-pool add": {"l40s", "gpu0", "--cluster", "lab", "--host", "kvm1"}, "gpu-pool remove": {"l40s", "gpu0", "--cluster", "lab", "--host", "kvm1"},
	"provider list": {}, "provider get": {"ovn"}, "provider describe": {"ovn"}, "provider add": {"ovn", "--driver", "ovn"}, "provider check": {"ovn"},
	"provider update": {"ovn", "--option", "mtu=1400"}, "provider credentials": {"ovn", "--credentials-stdin"}, "provider delete": {"ovn", "--yes"},
	"provider repair": {"ovn", "--no-wait"},
	"ip-pool list":    {}, "ip-pool get": {"public"}, "ip-pool describe": {"public"},
	"ip-pool addresses": {"public"}, "ip-pool delete": {"public", "--yes"},
	"ip-pool create": {"public", "--cidr", "203.0.113.0/24", "--gateway", "203.0.113.1", "--range", "203.0.113.10-203.0.113.99"},
	"ip-pool update": {"public", "--range", "203.0.113.10-203.0.113.99"},
	"vlan list":      {}, "vlan get": {"demo/web"}, "vlan describe": {"demo/web"}, "vlan set": {"demo/web", "--vlan", "120", "--cluster", "lab=vmbr0:120"}, "vlan delete": {"demo/web", "--yes"},
	"host list": {}, "host get": {"kvm1"}, "host describe": {"kvm1"}, "host cordon": {"kvm1"}, "host uncordon": {"kvm1"},
	"user list": {}, "user update": {"corp:alice", "--sign-out", "--reason", "lost"}, "group list": {}, "group set": {"staff", "corp:alice"}, "group delete": {"staff", "--yes"},
	"role set": {"starter", "vm.start"}, "role delete": {"starter", "--yes"}, "service-account list": {}, "service-account create": {"nightly"},
	"service-account delete": {"nightly", "--yes"}, "service-account create-key": {"nightly"}, "service-account delete-key": {"nightly", "key_1", "--yes"},
	"break-glass open": {"--reason", "fire"}, "break-glass close": {}, "auth can-i": {"vm.create"}, "logout": {},
	"vm create": {"web-1", "--image", "tiny", "--flavor", "small"}, "vm list": {}, "vm get": {"web-1"}, "vm describe": {"web-1"},
	"vm update": {"web-1", "--name", "web-2"}, "vm edit": {"web-1", "--editor", "true", "--yes"}, "vm delete": {"web-1", "--yes"}, "vm start": {"web-1"}, "vm stop": {"web-1"}, "vm reboot": {"web-1"},
	"vm clone": {"web-1", "web-2"}, "vm rebuild": {"web-1", "--yes"},
	"vm restore-in-place": {"web-1", "--backup", "nightly", "--yes"},
	"vm pause":            {"web-1"}, "vm suspend": {"web-1"}, "vm resume": {"web-1"}, "vm resize": {"web-1", "--flavor", "small"}, "vm recover": {"web-1"},
	"vm capture": {"web-1", "base"}, "vm iso insert": {"web-1", "rescue"}, "vm iso eject": {"web-1"},
	"vm snapshot create": {"web-1", "before"}, "vm snapshot list": {"web-1"}, "vm snapshot revert": {"web-1", "before", "--yes"}, "vm snapshot delete": {"web-1", "before", "--yes"},
	"volume create": {"web-1", "data", "--size-gib", "1"}, "volume list": {}, "volume update": {"data", "--name", "old"}, "volume attach": {"web-1", "data"}, "volume detach": {"web-1", "data"},
	"volume grow": {"web-1", "data", "--size-gib", "2"}, "volume delete": {"web-1", "data", "--yes"}, "vm restore": {"web-1"}, "project update": {"demo", "--bin-hours", "1"},
	"vm console": {"web-1"}, "console list": {}, "console end": {"con_1", "--yes"},
	"vm refresh": {"web-1"}, "vm wait": {"web-1"}, "vm explain": {"web-1"}, "vm history": {"web-1"}, "vm metrics": {"web-1"}, "top": nil,
	"job list": {}, "job get": {"job_1"}, "job describe": {"job_1"}, "job wait": {"job_1"}, "job cancel": {"job_1"}, "job retry": {"job_1"},
	"job explain": {"job_1"}, "job timeline": {"job_1"}, "job retry-undo": {"job_1"}, "job abandon": {"job_1", "--reason", "by hand", "--yes"},
	"backup-schedule run": {"nightly"}, "backup-target unprotected-vms": {}, "backup-target failing-schedules": {},
	"backup-target repositories": {"nas"}, "backup-target check": {"nas", "prj_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
	"backup-target import": {"nas", "demo"}, "backup-target adopt": {"nas", "demo", "--yes"}, "backup-target release": {"nas", "demo"},
	"system adopt": {"--all", "--yes"}, "system forget": {"vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "--reason", "gone", "--yes"},
	"system backup list": {}, "system backup create": {"--no-wait"}, "system backup delete": {"hcp-20261217T020000Z", "--yes"},
	"system orphans": {}, "system unhealthy": {}, "system withheld": {}, "system apply-withheld": {"--all", "--reason", "asked", "--yes"},
	"system freezes": {}, "system freeze": {"cluster", "lab", "--reason", "a move"}, "system unfreeze": {"frz_1"}, "system resume": {"--reason", "looked", "--yes"},
	"image list": {}, "image get": {"tiny"}, "image create": {"tiny", "--version", "1", "--sha256", "00"}, "image import": {"doc.go", "--name", "tiny"}, "image distribute": {"tiny"},
	"cluster prune-images": {"lab", "--yes"},
	"image artefact":       {"tiny", "--cluster", "lab", "--artefact", "9000"},
	"image deprecate":      {"tiny"}, "image retire": {"tiny"}, "image activate": {"tiny"}, "image delete": {"tiny", "--yes"},
	"system rotate-key": {"--reason", "old"}, "system rotate-data-keys": {"--reason", "old"}, "system data-keys": {}, "audit export": {}, "audit verify": {}, "policy list": {}, "policy get": {"no-giants"}, "policy create": {"no-giants", "--max-vcpus", "8"},
	"policy update": {"no-giants", "--mode", "off"}, "policy delete": {"no-giants", "--yes"}, "policy report": {"no-giants"},
	"policy violations": {"no-giants"},
	"flavor list":       {}, "flavor get": {"small"}, "flavor create": {"small", "--vcpus", "1", "--memory-mib", "512", "--disk-gib", "5"},
	"flavor update": {"small", "--retired"}, "flavor retire": {"small"}, "flavor activate": {"small"}, "flavor delete": {"small", "--yes"},
	"zone list": {}, "zone get": {"local"}, "zone create": {"local", "--region", "home", "--cluster", "lab"}, "zone delete": {"local", "--yes"}, "zone capacity": {"local", "--flavor", "small"}, "zone capabilities": {"local"},
	"network list": {}, "network create": {"front", "--zone", "local", "--cluster", "lab=vmbr0"}, "network update": {"net_1", "--allocation-range", "10.0.0.5-10.0.0.9"}, "network delete": {"net_1", "--yes"}, "network addresses": {"net_1"}, "network free": {"net_1", "10.0.0.5", "--yes"},
	"bulk get": {"blk_1"}, "bulk explain": {"blk_1"}, "bulk wait": {"blk_1"}, "bulk cancel": {"blk_1"},
	"reservation list": {}, "reservation create": {"--zone", "local", "--flavor", "small", "--expires", "1h"}, "reservation delete": {"rsv_1", "--yes"},
	"event publish":       {"order.paid"},
	"event consumer list": {}, "event consumer get": {"billing"}, "event consumer create": {"billing"}, "event consumer delete": {"billing", "--yes"},
	"placement-group list": {}, "placement-group get": {"db"}, "placement-group create": {"db"}, "placement-group delete": {"db", "--yes"},
	"cluster list": {}, "cluster get": {"lab"}, "cluster describe": {"lab"}, "cluster register": {"lab", "--driver", "sim", "--endpoint", "http://127.0.0.1:1"}, "cluster probe": {"lab"},
	"cluster adopt-volume": {"lab", "vol_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "--project", "demo", "--name", "data", "--zone", "local", "--yes"},

	"cluster maintenance": {"lab", "on"}, "cluster orphans": {"lab"}, "cluster adopt": {"lab", "104", "--project", "demo", "--name", "web-1", "--zone", "local", "--yes"},
	"vm migrate": {"web-1"},

	"vm ha enable":   {"web-1"},
	"vm ha disable":  {"web-1"},
	"volume migrate": {"data", "--project", "demo", "--storage-class", "bulk"},

	"vm unmanage": {"web-1", "--reason", "moves", "--yes"}, "cluster delete": {"lab", "--yes"},
	"org list": {}, "org get": {"acme"}, "org create": {"acme"}, "org delete": {"acme", "--yes"},
	"project list": {}, "project get": {"demo"}, "project create": {"demo", "--org", "acme"}, "project delete": {"demo", "--yes"},
	"quota get": {}, "quota set": {"org", "acme", "--vms", "5"}, "quota verify": {},
	"event watch": {}, "event list": {"--vm", "web-1"}, "audit list": {}, "zone update": {"local", "--region", "x"},
	"cluster update": {"lab", "--name", "x"}, "cluster credentials": {"lab", "--credentials-stdin"}, "image update": {"tiny", "--min-disk-gib", "1"},
	"member list": {}, "member get": {"rb_1"}, "member add": {"bob", "project-viewer"}, "member remove": {"rb_1", "--yes"},
	"member update": {"rb_1", "--role", "project-owner"}, "member roles": {}, "system self-service": {"enable"},
	"role list": {}, "role-binding list": {}, "role-binding create": {"bob", "cloud-operator"}, "role-binding delete": {"rb_1", "--yes"}, "system status": {}, "system nodes": {},
	"apply": {"-f", "testdata/apply.yaml"}, "diff": {"-f", "testdata/apply.yaml"}, "delete": {"-f", "testdata/apply.yaml", "--yes"}, "export": {},
	"cost":  {},
	"usage": {}, "usage intervals": {}, "ui": {"--plain"}, "system store": {},
	"network get": {"front"}, "reservation get": {"rsv_1"}, "role get": {"starter"}, "role-binding get": {"rb_1"}, "service-account get": {"nightly"},
	"wait": {"cluster/lab", "--for", "maintenance=false"}, "watch": {"zone"}, "group get": {"staff"}, "user get": {"corp:alice"}, "volume get": {"data"},
	"console get": {"con_1"}, "vm snapshot get": {"web-1", "before"}, "service-account get-key": {"nightly", "key_1"},
	"login": {"--token-stdin"}, "whoami": {}, "web": {}, "version": {}, "query": {"/v1/whoami"},
})

// afterFlags replace commandArgs for the commands that take no flag after their arguments.
var afterFlags = map[string][]string{"secret exec": {"--", "true"}}

// localCommands ask no server.
var localCommands = []string{"context add", "context list", "context use", "context show", "context rename", "context delete",
	"completion", "explain", "schema", "help", "config path", "config view", "config check", "plugin list", "token print"}

// examiners tell of trouble as their result: they do not fail with it.
var examiners = []string{"doctor", "context test", "support-bundle"}

// Complaint 1 of the acceptance list: asked for JSON, commands printed text on
// errors. Each command must leave stdout empty and one problem on stderr.
func TestEveryErrorIsOneJSONDocument(t *testing.T) {
	errors := []*hcp.Error{
		hcp.Errorf(hcp.CodeForbidden, "missing_action", "you may not do this"),
		hcp.Errorf(hcp.CodeQuotaExceeded, "quota_exceeded", "the quota of the project for vms does not allow this"),
		hcp.Errorf(hcp.CodeConflict, "already_in_state", "the VM is already running"),
		hcp.Errorf(hcp.CodeInternal, "unexpected", "HCP met an error it did not expect"),
		hcp.NotFound("vm"),
	}
	for _, e := range errors {
		url := problemServer(t, e)
		for _, cmd := range leaves(testRoot(t)) {
			path := strings.TrimPrefix(cmd.CommandPath(), "hcpctl ")
			if slices.Contains(localCommands, path) || slices.Contains(examiners, path) || strings.HasPrefix(path, "sim ") {
				continue
			}
			t.Run(string(e.Code)+" "+path, func(t *testing.T) {
				args, known := argsOf(path)
				if !known && afterFlags[path] == nil {
					t.Fatal("this test has no arguments for the command")
				}
				r := newRun(t).against(url)
				r.stdin = stdinOf(path)
				got := r.hcpctl(slices.Concat(strings.Fields(path), args, []string{"-o", "json"}, afterFlags[path])...)
				p := got.oneProblem(t)
				if got.code != e.Code.Entry().Exit || p.Code != e.Code || p.TraceID != stubTrace || p.RequestID != stubRequest {
					t.Errorf("exit %d, problem %s", got.code, got.err)
				}
			})
		}
	}
}

// Not a terminal: no escape byte in either stream, for no command, whatever the error.
func TestNoEscapeByteWithoutTerminal(t *testing.T) {
	url := problemServer(t, hcp.Errorf(hcp.CodeConflict, "already_in_state", "the VM says \x1b[31mhello\x1b[0m\x07"))
	for path, args := range commandArgs {
		r := newRun(t).against(url)
		r.stdin = stdinOf(path)
		got := r.hcpctl(append(strings.Fields(path), args...)...)
		if strings.ContainsAny(got.out+got.err, "\x1b\x07") {
			t.Errorf("%s wrote an escape byte: %q %q", path, got.out, got.err)
		}
		if lines := strings.Count(got.err, "\n"); lines < 4 {
			t.Errorf("%s: the error has %d lines: %s", path, lines, got.err)
		}
	}
}

func TestHelpOfEveryCommandAsksNobody(t *testing.T) {
	for _, cmd := range leaves(testRoot(t)) {
		r := newRun(t).against("http://192.0.2.1:1") // would hang
		got := r.hcpctl(append(strings.Fields(strings.TrimPrefix(cmd.CommandPath(), "hcpctl ")), "--help")...)
		if got.code != 0 || !strings.Contains(got.out, "Usage:") || got.err != "" {
			t.Errorf("%s --help: exit %d %q", cmd.CommandPath(), got.code, got.err)
		}
	}
}

// argsOf are the arguments of a command; describe takes those of get.
func argsOf(path string) ([]string, bool) {
	args, known := commandArgs[path]
	if noun, isDescribe := strings.CutSuffix(path, " describe"); !known && isDescribe {
		args, known = commandArgs[noun+" get"]
	}
	return args, known
}

// stdinOf is what a command that reads standard input gets.
func stdinOf(path string) string {
	if strings.HasSuffix(path, " credentials") {
		return `{"user":"root"}`
	}
	return "token"
}
