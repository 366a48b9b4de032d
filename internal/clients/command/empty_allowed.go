package command

import (
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// This file lists the exemptions from CheckEmpty. A command or flag that is not listed
// here or in Service.Empty rejects empty values.

// EmptyRules are the exemptions of a service's own commands. See readCommands, optionalFlags and projectlessVerbs.
type EmptyRules struct {
	ReadCommands     []string
	OptionalFlags    map[string][]string
	ProjectlessVerbs map[string][]string
}

// hasEmptyRule reports whether the rules of the core or of a service match.
func (a *App) hasEmptyRule(matches func(EmptyRules) bool) bool {
	return matches(EmptyRules{readCommands, optionalFlags, projectlessVerbs}) ||
		slices.ContainsFunc(a.Services, func(s Service) bool { return matches(s.Empty) })
}

// readVerbs are read-only under every noun.
var readVerbs = []string{"list", "get", "describe", "explain", "wait", "watch", "status", "verify", "export", "history", "list-deleted"}

// readCommands are the other commands that change neither a server nor the configuration file.
var readCommands = []string{
	"auth can-i", "cluster gpus", "cluster orphans", "cluster verify-status", "completion", "config check", "config path", "config view",
	"context show", "context test", "diff", "doctor", "gpu-pool devices", "graph", "help", "host drain-status", "job timeline", "kinds",
	"member roles",
	"policy violations",
	"policy report", "schema", "search", "service-account get-key", "sim count", "sim sessions", "support-bundle", "system data-keys",
	"system freezes", "system nodes", "system orphans", "system store", "system unhealthy", "system withheld", "token print", "top",
	"version", "vm logs", "vm metrics", "whoami", "zone capabilities", "zone capacity",
}

// optionalEverywhere are flags that never affect what a command acts on.
var optionalEverywhere = []string{"output", "jq", "columns", "sort", "color", "progress", "ca-file", "idempotency-key"}

// optionalFlags are, by command, the flags whose empty value means "none", "unchanged" or
// "clear", or selects a default that has no bearing on the target of the command.
var optionalFlags = map[string][]string{
	"apply":                  {"operator-context"},
	"delete":                 {"operator-context"},
	"cluster adopt":          {"description"},
	"cluster credentials":    {"credentials-file"},
	"cluster register":       {"credentials-file"},
	"cluster update":         {"remove-option"},
	"context add":            {"colour", "sim", "context"},
	"host cordon":            {"reason"},
	"image artefact":         {"artefact", "file"},
	"image create":           {"artefact", "cluster", "file", "os", "sha256"},
	"image import":           {"format", "os", "sha256", "version"},
	"login":                  {"provider", "token-file"},
	"policy create":          {"message", "mode"},
	"policy update":          {"action", "message", "mode"},
	"query":                  {"data", "if-match"},
	"reservation create":     {"image"},
	"service-account create": {"scope"},
	"sim lose-task":          {"when"},
	"sim oob":                {"host", "id", "image", "installation", "marker", "name", "power"},
	"ui":                     {"replay"},
	"vm clone":               {"description", "expires"},
	"vm console":             {"type", "viewer"},
	"vm create":              {"description", "expires", "placement-group", "user-data", "zone"},
	"vm edit":                {"editor"},
	"vm resize":              {"flavor"},
	"vm restore":             {"name"},
	"vm update":              {"description", "expires", "remove-label"},
	"zone update":            {"name", "region"},
}

// projectlessVerbs are, by noun, the commands that ignore --project. The commands that create
// a policy or a role binding are left out, because --project is easily taken for their scope.
var projectlessVerbs = map[string][]string{
	"break-glass":  {"open", "close"},
	"cluster":      {"credentials", "delete", "maintenance", "probe", "prune-images", "register", "update", "verify"},
	"flavor":       {"activate", "create", "delete", "retire", "update"},
	"gpu-pool":     {"add", "create", "delete", "remove"},
	"group":        {"delete", "set"},
	"host":         {"cordon", "drain", "uncordon"},
	"image":        {"activate", "artefact", "create", "deprecate", "distribute", "import", "retire", "update"},
	"job":          {"abandon"},
	"web":          {""},
	"logout":       {""},
	"org":          {"create", "delete"},
	"policy":       {"delete", "update"},
	"project":      {"create", "delete", "update"},
	"provider":     {"add", "check", "credentials", "delete", "repair", "update"},
	"quota":        {"set"},
	"role":         {"delete", "set"},
	"role-binding": {"delete"},
	"system": {
		"apply-withheld", "backup create", "backup delete", "forget", "freeze", "resume", "rotate-data-keys", "rotate-key",
		"self-service", "unfreeze",
	},
	"user": {"update"},
	"zone": {"create", "delete", "update"},
}

// isRead reports whether the command line cannot change anything. A dry run counts as a
// change, so that it fails wherever the real command would.
func (a *App) isRead(in Invocation) bool {
	switch in.Command {
	case "query":
		method := strings.ToUpper(in.value("method"))
		return method == "GET" || method == "" && in.value("data") == ""
	case "ui":
		return in.value("read-only") == "true" || in.value("replay") != "" && in.value("plain") != "true"
	}
	noun, name, _ := strings.Cut(in.Command, " ")
	if k, _ := a.Kind(noun); slices.ContainsFunc(k.Reads, func(r v1.KindRead) bool { return r.Name == name }) {
		return true
	}
	verb := in.Command[strings.LastIndex(in.Command, " ")+1:]
	isChange := in.Flags.Lookup("idempotency-key") != nil // A kind's own verb may have any name.
	return slices.Contains(readVerbs, verb) && !isChange ||
		a.hasEmptyRule(func(r EmptyRules) bool { return slices.Contains(r.ReadCommands, in.Command) })
}

// allowsEmpty reports whether an empty value of the flag is harmless on this command line.
func (a *App) allowsEmpty(in Invocation, flag string) bool {
	noun, verb, _ := strings.Cut(in.Command, " ")
	_, isKind := a.Kind(noun)
	switch {
	case slices.Contains(optionalEverywhere, flag),
		a.hasEmptyRule(func(r EmptyRules) bool { return slices.Contains(r.OptionalFlags[in.Command], flag) }):
		return true
	case isKind: // Fields are cleared with --unset.
		return flag == "description" || flag == "remove-label"
	case in.Command == "quota set" && slices.Contains(a.QuotaResources(), hcp.Resource(strings.ReplaceAll(flag, "-", "_"))):
		return true
	case noun == "sim":
		return flag == "server" || flag == "token-file" || flag == "project"
	case noun == "context" && slices.Contains([]string{"use", "rename", "delete"}, verb):
		return slices.Contains([]string{"server", "token-file", "project", "context"}, flag)
	case in.Command == "context add" && (flag == "token-file" || flag == "project" && a.Env[EnvProject] == ""):
		// A new context has no earlier value that could take the place of the empty one.
		c, err := a.LoadConfig()
		return err == nil && len(in.args) == 1 && c.Find(in.args[0]) == nil
	case flag == "in-org":
		return !IsBlank(in.value("in-project")) // The narrower scope is named.
	case flag != "project":
		return false
	case in.Command == "image delete", noun == "service-account": // Only those of a tenant belong to a project.
		isOps, err := a.IsOps()
		return isOps && err == nil
	case in.Command == "login":
		current, _ := a.ChosenContext() // login creates a context that does not exist.
		return current.Project == "" && a.Env[EnvProject] == ""
	case in.Command == "query":
		return !strings.Contains(strings.Join(in.args, ""), "{project}")
	}
	return a.hasEmptyRule(func(r EmptyRules) bool { return slices.Contains(r.ProjectlessVerbs[noun], verb) })
}
