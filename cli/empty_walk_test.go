package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// emptyCase classifies the flags of a command that changes something. It is independent of
// the tables in empty_allowed.go, and the walk checks it against what the command does.
type emptyCase struct {
	refused  string // flags that must reject an empty value
	harmless string // flags that must accept one
	args     string // arguments that make a change, if commandArgs has none
}

// The selector and scope flags of the root command, by the kind of command that uses them.
const (
	serverFlags  = "config context server token-file "
	projectFlags = serverFlags + "project "
	simFlags     = "config context sim "
	pickerFlags  = projectFlags + "filter label retry-failed"
	denyFlags    = "deny only-flavor only-image only-zone require-label "
)

func emptyCases() map[string]emptyCase {
	cases := map[string]emptyCase{
		"apply":                {refused: projectFlags + "file selector", harmless: "operator-context", args: "-f -"},
		"delete":               {refused: projectFlags + "file", harmless: "operator-context"},
		"cluster adopt-volume": {refused: projectFlags + "name owner zone"},
		"cluster adopt":        {refused: projectFlags + "label name owner take-over zone", harmless: "description"},
		"cluster credentials":  {refused: serverFlags + keyFlags, harmless: "credentials-file"},
		"cluster register":     {refused: serverFlags + keyFlags + "driver endpoint option", harmless: "credentials-file"},
		"cluster update":       {refused: serverFlags + keyFlags + "endpoint name option", harmless: "remove-option"},
		"cluster verify":       {refused: serverFlags + "network pool"},
		"context add": {refused: "config server token-file project client-cert client-key", harmless: "colour sim",
			args: "other --protected"},
		"context delete":         {refused: "config", args: "other --yes"},
		"context rename":         {refused: "config", args: "other third"},
		"context use":            {refused: "config", args: "other"},
		"event publish":          {refused: projectFlags + "data extension file id source subject"},
		"event consumer create":  {refused: projectFlags + "start type"},
		"event consumer delete":  {refused: projectFlags},
		"host cordon":            {refused: serverFlags + "cluster", harmless: "reason"},
		"host drain":             {refused: serverFlags + "cluster"},
		"host uncordon":          {refused: serverFlags + "cluster"},
		"image artefact":         {refused: serverFlags + "cluster", harmless: "artefact file"},
		"image create":           {refused: serverFlags + "firmware version", harmless: "artefact cluster file os sha256"},
		"image distribute":       {refused: serverFlags + "cluster"},
		"image import":           {refused: serverFlags + "checksum cluster firmware name org", harmless: "format os sha256 version"},
		"image update":           {refused: serverFlags + "org os"},
		"login":                  {refused: "config context server project", harmless: "provider"},
		"network create":         {refused: serverFlags + "allocation-range cluster zone", harmless: "cidr dns gateway"},
		"network update":         {refused: serverFlags + "allocation-range cluster remove-cluster"},
		"placement-group create": {refused: projectFlags + "rule"},
		"policy create":          {refused: projectFlags + denyFlags + "action in-org in-project", harmless: "message mode"},
		"policy update":          {refused: serverFlags + denyFlags, harmless: "action message mode", args: "no-giants --max-vcpus 8"},
		"project create":         {refused: serverFlags + "org"},
		"query":                  {refused: projectFlags + "method", harmless: "data if-match", args: "-X PUT /v1/projects/{project}/vms -d {}"},
		"quota set":              {refused: serverFlags, harmless: "gpus memory-mib running-vms snapshots storage-gib vcpus vms volumes"},
		"reservation create":     {refused: projectFlags + "expires flavor zone", harmless: "image"},
		"role set":               {refused: serverFlags + "scope"},
		"role-binding create":    {refused: projectFlags + "in-org in-project resource"},
		"member add":             {refused: projectFlags + "resource"},
		"member update":          {refused: projectFlags + "role"},
		"member remove":          {refused: projectFlags},
		"system self-service":    {refused: serverFlags},
		"service-account create": {refused: projectFlags, harmless: "scope"},
		"sim lose-task":          {refused: simFlags, harmless: "when", args: "clone"},
		"sim oob":                {refused: simFlags, harmless: "host id image installation marker name power", args: "create"},
		"ui":                     {refused: projectFlags + "theme", harmless: "replay"},
		"vm clone":               {refused: projectFlags + "label network security-group", harmless: "description expires"},
		"vm restore-in-place":    {refused: projectFlags + "backup disk"},
		"vm rebuild":             {refused: projectFlags + "image"},
		"vm console":             {refused: projectFlags, harmless: "type viewer"},
		"vm create":              {refused: projectFlags + "flavor image label network place security-group ssh-key", harmless: "description expires placement-group user-data zone"},
		"vm edit":                {refused: projectFlags, harmless: "editor", args: "web-1 --yes"},
		"vm move":                {refused: projectFlags + "to-cluster"},
		"vm resize":              {refused: projectFlags, harmless: "flavor", args: "web-1 --disk-gib 9"},
		"vm restore":             {refused: projectFlags, harmless: "name"},
		"vm migrate":             {refused: projectFlags + "storage-class to-host"},
		"vm ha enable":           {refused: projectFlags},
		"vm ha disable":          {refused: projectFlags},
		"volume migrate":         {refused: projectFlags + "storage-class"},
		"vm unmanage":            {refused: projectFlags + "reason"},
		"volume create": {
			refused:  projectFlags + "backup-disk from-backup from-snapshot from-volume key label near-vm storage-class zone",
			harmless: "description",
			args:     "data --size-gib 1",
		},
		"volume update": {refused: projectFlags + "label name remove-label", harmless: "description"},
		"vm update":     {refused: projectFlags + "if-match label name on-power-drift", harmless: "description expires remove-label"},
		"zone create":   {refused: serverFlags + "cluster region"},
		"zone update":   {refused: serverFlags + "cluster", harmless: "name region", args: "local --cluster lab"},
	}
	add := func(c emptyCase, commands string) {
		for command := range strings.SplitSeq(commands, ",") {
			cases[strings.TrimSpace(command)] = c
		}
	}
	add(emptyCase{refused: serverFlags + "cluster host"}, "gpu-pool add, gpu-pool remove")
	const providerFlags = serverFlags + "credentials-file tls-ca tls-cert tls-key "
	add(emptyCase{refused: providerFlags + "driver endpoint option"}, "provider add")
	add(emptyCase{refused: providerFlags + "endpoint option remove-option"}, "provider update")
	add(emptyCase{refused: providerFlags}, "provider credentials")
	add(emptyCase{refused: serverFlags + "cidr gateway projects range"}, "ip-pool create, ip-pool update")
	add(emptyCase{refused: serverFlags + "cluster"}, "vlan set")
	add(emptyCase{refused: serverFlags}, "ip-pool delete, provider check, provider delete, provider repair, vlan delete")
	add(emptyCase{refused: serverFlags + "gpu-pool"}, "flavor create")
	add(emptyCase{refused: projectFlags}, "image delete, vm capture, vm iso insert")
	add(emptyCase{refused: projectFlags + "reason"}, "vm iso eject")
	add(emptyCase{refused: pickerFlags}, "vm delete, vm reboot")
	add(emptyCase{refused: pickerFlags + " reason"}, "vm start, vm stop")
	add(emptyCase{refused: projectFlags}, `bulk cancel, console end, job cancel, job retry, job retry-undo, placement-group delete,
		reservation delete, vm nic add, vm nic remove, vm pause, vm recover, vm refresh, vm resume, vm snapshot create, vm snapshot delete, vm snapshot revert,
		vm security-groups add, vm security-groups clear, vm security-groups remove, vm security-groups set,
		vm suspend, volume attach, volume delete, volume detach, volume grow`)
	add(emptyCase{refused: projectFlags}, "backup-schedule run")
	add(emptyCase{refused: serverFlags}, "backup-target check")
	add(emptyCase{refused: serverFlags + "repository"}, "backup-target adopt, backup-target release")
	add(emptyCase{refused: serverFlags + "key-file repository"}, "backup-target import")
	add(emptyCase{refused: serverFlags + "reason"}, `system apply-withheld, system forget`)
	add(emptyCase{refused: projectFlags + "name zone"}, `system adopt`)
	add(emptyCase{refused: serverFlags}, "system backup create, system backup delete")
	add(emptyCase{refused: serverFlags + "reason"}, `break-glass open, job abandon, system freeze, system resume,
		system rotate-data-keys, system rotate-key, user update`)
	add(emptyCase{refused: serverFlags}, `break-glass close, cluster delete, cluster maintenance, cluster probe, cluster prune-images, flavor activate,
		gpu-pool create, gpu-pool delete, flavor delete, flavor retire, flavor update, group delete, group set, image activate,
		image deprecate, image retire, logout, network delete, network free, org create, org delete, policy delete, project delete,
		project update, role delete, role-binding delete, system unfreeze, web, zone delete`)
	add(emptyCase{refused: projectFlags}, "service-account create-key, service-account delete, service-account delete-key")
	add(emptyCase{refused: simFlags}, "sim clear, sim down, sim expire-sessions, sim password, sim release, sim reset-counts, sim up")
	add(emptyCase{refused: simFlags, args: "clone"}, "sim commit-noop, sim commit-then-drop, sim drop, sim hang, sim host, sim omit")
	add(emptyCase{refused: simFlags, args: "1s"}, "sim boot")
	add(emptyCase{refused: simFlags, args: "clone 1s"}, "sim delay")
	add(emptyCase{refused: simFlags, args: "clone 500"}, "sim fail")
	add(emptyCase{refused: projectFlags}, "region delete, region invite, region leave, region promote")
	add(emptyCase{refused: projectFlags, args: "--clear"}, "region discarded")
	add(emptyCase{refused: projectFlags + "endpoint peer-url"}, "region init, region update")
	add(emptyCase{refused: projectFlags + "endpoint join-token-file peer-url rename"}, "region join")
	addKindEmptyCases(cases)
	return cases
}

// alternativeArgs replace the arguments of a command when they depend on the harmless flag under test.
var alternativeArgs = map[string]string{
	"image artefact --artefact": "tiny --cluster lab --file doc.go",
	"image create --sha256":     "tiny --version 1 --file doc.go",
	"quota set --vms":           "org acme --vcpus 5",
}

// relabeledVM differs from the sample server's VM in one label.
const relabeledVM = "{apiVersion: hcp/v1, kind: VM, metadata: {name: web-1, labels: {a: b}}, spec: {image: web-1, flavor: web-1}}"

// readOnlyCommands are the commands that change nothing, besides every list, get, describe, explain and history.
const readOnlyCommands = `audit export, audit verify, auth can-i, bulk wait, cluster gpus, gpu-pool devices, cluster orphans, completion, config check, config path,
	config view, context show, context test, diff, doctor, event watch, explain, export, graph, host drain-status, job explain, job timeline, job wait,
	policy violations,
	ip-pool addresses, network addresses, policy report, quota verify, schema, search, service-account get-key, sim count, sim sessions, sim status, support-bundle, system data-keys,
	cluster verify-status, managed-service preflight, member roles,
	operator-subscription deliveries, operator-subscription delivery, operator-subscription secret, operator-subscription status,
	subscription deliveries, subscription delivery, subscription secret, subscription status,
	backup-target failing-schedules, backup-target repositories, backup-target unprotected-vms, system unhealthy, system withheld,
	system freezes, system nodes, system orphans, system status, system store, token print, version, vm explain, vm history, vm wait,
	queue credentials, queue orphans, queue peek, queue stats, topic-subscription secret, topic-subscription stats,
	key list-deleted, key restored, key verify, key versions, secret exec, secret list-deleted, secret value,
	load-balancer members, network trace, wait, watch,
	cost, top, usage, usage intervals, vm logs, vm metrics, vm security-groups rules, vm ssh, whoami, zone capabilities, zone capacity,`

func isReadOnlyCommand(cmd *cobra.Command) bool {
	listed := strings.Split(strings.Join(strings.Fields(readOnlyCommands), " ")+" ", ", ")
	return slices.Contains([]string{"list", "get", "describe", "explain", "history", "kinds"}, cmd.Name()) || slices.Contains(listed, commandName(cmd))
}

func commandName(cmd *cobra.Command) string { return strings.TrimPrefix(cmd.CommandPath(), "hcpctl ") }

// textFlags returns the local and inherited flags whose parser accepts an empty value.
func textFlags(cmd *cobra.Command) (flags []*pflag.Flag) {
	add := func(f *pflag.Flag) {
		if !slices.Contains([]string{"bool", "int", "int64", "float64", "duration"}, f.Value.Type()) {
			flags = append(flags, f)
		}
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	return flags
}

// changeRecorder runs hcpctl where every fallback of an empty flag works: the environment and
// the current context both lead to a server that records and rejects all changes.
type changeRecorder struct {
	*run
	t       *testing.T
	sample  *sampleServer
	path    string // of the configuration file
	config  []byte
	mu      sync.Mutex
	changes []string
}

func newChangeRecorder(t *testing.T) *changeRecorder {
	t.Helper()
	c := &changeRecorder{t: t, sample: newSampleServer(t)}
	c.sample.name = "web-1"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/ops/images/tiny"): // image import creates it
			refuse(w, hcp.NotFound("image"), r.URL.Path)
		case r.Method == http.MethodGet || r.URL.Query().Has("dry_run"):
			c.sample.serve(w, r)
		default:
			c.mu.Lock()
			defer c.mu.Unlock()
			c.changes = append(c.changes, r.Method+" "+r.URL.Path)
			refuse(w, hcp.Errorf(hcp.CodeConflict, "recorded", "the change was recorded"), r.URL.Path)
		}
	}))
	t.Cleanup(server.Close)
	c.run = newRun(t).against(server.URL)
	c.path = filepath.Join(c.env["HOME"], ".config", "hcp", "config.yaml")
	c.env[command.EnvConfig], c.env[command.EnvSim] = c.path, server.URL
	c.hcpctl("context", "add", "other").expect(t, 0, "other", "")
	c.hcpctl("context", "add", "prod").expect(t, 0, "prod", "")
	var err error
	if c.config, err = os.ReadFile(c.path); err != nil {
		t.Fatal(err)
	}
	return c
}

// try runs a command line and returns its result and its attempted changes. It restores the
// configuration file afterwards.
func (c *changeRecorder) try(args ...string) (result, []string) {
	c.t.Helper()
	got := c.hcpctl(args...)
	c.mu.Lock()
	defer c.mu.Unlock()
	changes := c.changes
	c.changes = nil
	if now, err := os.ReadFile(c.path); err != nil || !bytes.Equal(now, c.config) {
		changes = append(changes, "configuration file")
		if err := os.WriteFile(c.path, c.config, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	return got, changes
}

// wantRefusal requires exit code 2, the given message and no change.
func (c *changeRecorder) wantRefusal(message string, args ...string) {
	c.t.Helper()
	if got, changes := c.try(args...); got.code != hcp.ExitUsage || !strings.Contains(got.err, message) || len(changes) > 0 {
		c.t.Errorf("%q: exit %d with changes %q, want exit 2 with %q and no change\n%s", args, got.code, changes, message, got.err)
	}
}

// wantChange requires an attempted change and returns it.
func (c *changeRecorder) wantChange(args ...string) []string {
	c.t.Helper()
	got, changes := c.try(args...)
	if len(changes) == 0 {
		c.t.Errorf("%q changed nothing: exit %d\n%s", args, got.code, got.err)
	}
	return changes
}

// S3: an empty selector or scope was treated as absent, which widened or redirected a change.
// Each command line first runs without the empty flag and must attempt a change, so a refusal
// can only be caused by that flag.
func TestEveryChangeRefusesEmptySelectorsAndScopes(t *testing.T) {
	cases, commands, refused, harmless := emptyCases(), 0, 0, 0
	for _, cmd := range leaves(testRoot(t)) {
		path := commandName(cmd)
		want, isChange := cases[path]
		delete(cases, path)
		if !isChange {
			if !isReadOnlyCommand(cmd) {
				t.Errorf("%s is not classified: add it to emptyCases or readOnlyCommands", path)
			}
			continue
		}
		commands++
		t.Run(path, func(t *testing.T) {
			c := newChangeRecorder(t)
			c.stdin = stdinOf(path)
			line := append(strings.Fields(path), commandArgs[path]...)
			if want.args != "" {
				line = strings.Fields(path + " " + want.args)
			}
			wantChange := c.wantChange
			switch path {
			case "apply":
				c.stdin = relabeledVM
			case "vm edit":
				t.Setenv("TMPDIR", t.TempDir()) // A rejected edit keeps its draft.
				c.env["EDITOR"] = "sed -i.bak /deletion/s/false/true/"
			case "ui": // It makes changes only interactively, so it just has to start.
				c.stdin, wantChange = "q\n", func(args ...string) []string {
					got, changes := c.try(args...)
					got.expect(t, 0, "", "")
					return changes
				}
			}
			changes, common := wantChange(line...), slices.Clone(line)
			for _, f := range textFlags(cmd) {
				flag, in := "--"+f.Name, func(list string) bool { return slices.Contains(strings.Fields(list), f.Name) }
				with := func(more ...string) []string { return slices.Concat(line, more) }
				switch {
				case in(want.refused + " in-region"):
					refused++
					c.wantRefusal(flag+" is empty", with(flag, "")...)
					c.wantRefusal(flag+" is empty", with(flag+"= \t")...)
					if f.Value.Type() == "stringSlice" {
						c.wantRefusal(flag+" has an empty element", with(flag, "a,,b")...)
					}
					if _, isList := f.Value.(pflag.SliceValue); isList {
						c.wantRefusal(flag+" is empty", with(flag, "", flag, "a=b")...)
					}
				case in("color progress"): // These have always rejected an empty value themselves.
				case in("output jq columns sort ca-file idempotency-key"):
					harmless++
					common = append(common, flag, "")
				case in(want.harmless):
					harmless++
					if other, ok := alternativeArgs[path+" "+flag]; ok {
						wantChange(append(strings.Fields(path+" "+other), flag, "")...)
					} else if got := wantChange(with(flag, "")...); !slices.Equal(got, changes) {
						t.Errorf("an empty %s changes %q instead of %q", flag, got, changes)
					}
				case in(projectFlags): // A global flag may be empty only if the command ignores it.
					harmless++
					for _, value := range []string{"", "elsewhere"} {
						if got := wantChange(with(flag, value)...); !slices.Equal(got, changes) {
							t.Errorf("%s %q changes %q instead of %q", flag, value, got, changes)
						}
					}
				default:
					t.Errorf("%s is not classified: add it to emptyCases", flag)
				}
			}
			if got := wantChange(common...); !slices.Equal(got, changes) {
				t.Errorf("%q changes %q instead of %q", common, got, changes)
			}
			for i := len(strings.Fields(path)); i < len(line) && !strings.HasPrefix(line[i], "-"); i++ {
				c.wantRefusal("is empty", slices.Replace(slices.Clone(line), i, i+1, "")...)
			}
			if cmd.Flags().Lookup("dry-run") != nil {
				c.wantRefusal("--server is empty", append(line, "--dry-run", "--server", "")...)
			}
		})
	}
	for path := range cases {
		t.Errorf("emptyCases lists %q, which is not a command", path)
	}
	t.Logf("%d commands, %d flags that refuse an empty value, %d that accept it", commands, refused, harmless)
}

const keyFlags = "known-hosts ssh-key tls-ca tls-cert tls-key "
