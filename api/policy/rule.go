package policy

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Bounds of an expression. CEL always ends, but lists within lists can make that
// late: the cost is counted while it works.
const (
	MaxLength = 4096
	maxNodes  = 1000
	maxDepth  = 60
	maxCost   = 100_000
	maxTime   = 100 * time.Millisecond
)

// Input is what is judged.
type Input struct {
	Action  hcp.Verb
	Subject string // of the caller
	Project string // its name
	Now     time.Time
	VM      hcp.VM // as it would be afterwards
	// Resource is set instead of VM if the action is that of a registered kind.
	Resource *Resource
}

// Resource has the values of the variables that exist for every kind, including VMs.
type Resource struct {
	Kind, Name, Description, Owner string
	Project                        hcp.ProjectID
	Labels                         map[string]string
	Spec                           map[string]any // empty for a VM
}

// Target returns the resource or the VM that the action is about.
func (in Input) Target() Resource {
	if in.Resource != nil {
		return *in.Resource
	}
	return Resource{Kind: "vm", Name: in.VM.Name, Description: in.VM.Description, Owner: in.VM.Owner, Project: in.VM.Project, Labels: in.VM.Labels}
}

// Env knows what an expression can speak of. It is safe for concurrent use.
type Env struct{ env *cel.Env }

// variables of an expression; docs/operators/policy.md explains them.
func variables() []cel.EnvOption {
	words := cel.MapType(cel.StringType, cel.StringType)
	return []cel.EnvOption{
		cel.Variable("action", cel.StringType), cel.Variable("subject", cel.StringType), cel.Variable("project", cel.StringType),
		cel.Variable("now", cel.TimestampType),
		cel.Variable("vm.name", cel.StringType), cel.Variable("vm.labels", words), cel.Variable("vm.description", cel.StringType),
		cel.Variable("vm.owner", cel.StringType), cel.Variable("vm.zone", cel.StringType), cel.Variable("vm.region", cel.StringType),
		cel.Variable("vm.image", cel.StringType), cel.Variable("vm.image_version", cel.StringType), cel.Variable("vm.firmware", cel.StringType),
		cel.Variable("vm.flavor", cel.StringType), cel.Variable("vm.vcpus", cel.IntType), cel.Variable("vm.memory_mib", cel.IntType),
		cel.Variable("vm.disk_gib", cel.IntType), cel.Variable("vm.networks", cel.ListType(cel.StringType)), cel.Variable("vm.power", cel.StringType),
		cel.Variable("vm.has_user_data", cel.BoolType), cel.Variable("vm.deletion_protection", cel.BoolType),
		cel.Variable("vm.secure_boot", cel.BoolType), cel.Variable("vm.tpm", cel.BoolType), cel.Variable("vm.image_captured", cel.BoolType),
		cel.Variable("vm.security_groups", cel.ListType(cel.StringType)), cel.Variable("vm.port_security", cel.BoolType),
		cel.Variable("resource.kind", cel.StringType), cel.Variable("resource.name", cel.StringType), cel.Variable("resource.labels", words),
		cel.Variable("resource.description", cel.StringType), cel.Variable("resource.owner", cel.StringType),
		cel.Variable("resource.spec", cel.MapType(cel.StringType, cel.DynType)),
	}
}

func (in Input) values() map[string]any {
	v, r := &in.VM, in.Target()
	labels, networks := v.Labels, append([]string{}, v.Networks...)
	if labels == nil {
		labels = map[string]string{}
	}
	for _, nic := range v.NICViews() { // Tenants name their subnets, so a name could pass for an operator's network.
		if at := slices.Index(networks, nic.Network); at >= 0 && nic.Subnet != "" {
			networks[at] = nic.Subnet
		}
	}
	return map[string]any{
		"action": string(in.Action), "subject": in.Subject, "project": in.Project, "now": in.Now,
		"vm.name": v.Name, "vm.labels": labels, "vm.description": v.Description, "vm.owner": v.Owner, "vm.zone": v.ZoneName, "vm.region": v.Region,
		"vm.image": v.Image.Name, "vm.image_version": v.Image.Version, "vm.firmware": string(v.Image.Firmware),
		"vm.flavor": v.Flavor.Name, "vm.vcpus": int64(v.Flavor.VCPUs), "vm.memory_mib": int64(v.Flavor.MemoryMiB), "vm.disk_gib": int64(v.Flavor.DiskGiB),
		"vm.networks": networks, "vm.power": string(v.Desired.Power), "vm.has_user_data": len(v.UserData) > 0, "vm.deletion_protection": v.DeletionProtection,
		"vm.secure_boot": v.SecureBoot, "vm.tpm": v.TPM, "vm.image_captured": v.Image.IsCaptured,
		"vm.security_groups": append([]string{}, v.SecurityGroups...), "vm.port_security": !v.NoPortSecurity,
		"resource.kind": r.Kind, "resource.name": r.Name, "resource.labels": r.Labels, "resource.description": r.Description, "resource.owner": r.Owner,
		"resource.spec": r.Spec,
	}
}

// NewEnv makes the one environment of a server.
func NewEnv() (*Env, error) {
	env, err := cel.NewEnv(append(variables(), cel.ParserExpressionSizeLimit(MaxLength), cel.ParserRecursionLimit(maxDepth),
		cel.ExpressionNodeLimit(maxNodes), cel.ExpressionNestingDepthLimit(maxDepth), cel.DefaultUTCTimeZone(true))...)
	if err != nil {
		return nil, fmt.Errorf("failed to initialize the CEL environment for policies: %w", err)
	}
	return &Env{env}, nil
}

// Rule is a compiled policy. It is safe for concurrent use.
type Rule struct {
	hcp.Policy
	program cel.Program
	names   []string // what the expression refers to
}

// Reads reports whether the expression reads a variable of a group, which is "vm" or "resource".
func (r *Rule) Reads(group string) bool {
	return slices.ContainsFunc(r.names, func(name string) bool { return strings.HasPrefix(name, group+".") })
}

// ReadsVariable reports whether the expression reads that variable.
func (r *Rule) ReadsVariable(name string) bool { return slices.Contains(r.names, name) }

// quoted is what a compiler's message repeats of the expression.
var quoted = regexp.MustCompile(`'[^']*'|"[^"]*"`)

// Compile refuses what is no expression, or none that is true or false.
func (e *Env) Compile(p hcp.Policy) (*Rule, error) {
	if len(p.Deny) > MaxLength {
		return nil, fault("it is longer than %d characters", MaxLength)
	}
	ast, issues := e.env.Compile(p.Deny)
	if issues != nil && issues.Err() != nil {
		first := issues.Errors()[0]
		return nil, fault("line %d, column %d: %s", first.Location.Line(), first.Location.Column()+1, quoted.ReplaceAllString(first.Message, "(here)"))
	}
	if ast.OutputType() != cel.BoolType {
		return nil, fault("it must evaluate to a boolean, but has type %s", ast.OutputType())
	}
	program, err := e.env.Program(ast, cel.EvalOptions(cel.OptOptimize), cel.CostLimit(maxCost), cel.InterruptCheckFrequency(100))
	if err != nil {
		return nil, fault("it cannot be compiled: %s", quoted.ReplaceAllString(err.Error(), "(here)"))
	}
	rule := &Rule{Policy: p, program: program}
	for _, ref := range ast.NativeRep().ReferenceMap() {
		rule.names = append(rule.names, strings.TrimPrefix(ref.Name, "."))
	}
	return rule, nil
}

func fault(format string, args ...any) error {
	e := hcp.Errorf(hcp.CodeInvalidRequest, "invalid_expression", "the expression is not valid: "+format, args...)
	e.Fields = []hcp.FieldError{{Pointer: "/deny", Reason: "invalid_expression", Detail: e.Message}}
	return e
}

// errNoAnswer is what an expression that gives no truth value comes to.
var errNoAnswer = errors.New("the expression did not return a boolean")

// Denies judges. An expression that fails forbids: a guardrail that is broken holds,
// and note says what is wrong with it.
func (r *Rule) Denies(ctx context.Context, in Input) (denied bool, note string) {
	ctx, cancel := context.WithTimeout(ctx, maxTime)
	defer cancel()
	value, _, err := r.program.ContextEval(ctx, in.values())
	if err == nil {
		if answer, is := value.Value().(bool); is {
			return answer, ""
		}
		err = errNoAnswer
	}
	return true, "the expression failed: " + err.Error()
}
