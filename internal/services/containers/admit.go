package containers

import (
	"cmp"
	"context"
	_ "crypto/sha256" // The parser of references needs it for digests.
	"fmt"
	"hash/fnv"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
)

const (
	maxVariables = 100
	// maxTextBytes bounds the command, the arguments and the variables together.
	maxTextBytes = 32 << 10
	minMemoryMiB = 16
)

var (
	variableName = regexp.MustCompile(`^[A-Za-z_][\w.-]{0,127}$`)
	handlerName  = regexp.MustCompile(`^[\w-]+([./][\w-]+)*\.[\w$]+$`)
	healthPath   = regexp.MustCompile(`^/([\w./~?=&:,+-]|%[[:xdigit:]]{2})*$`)
)

func admit(a app) error {
	switch t := a.template; {
	case a.limits.Min > a.limits.Max:
		return hcp.InvalidField("/max", "out_of_range", "max must be at least min")
	case t.MemoryMiB < minMemoryMiB:
		return hcp.InvalidField("/memory_mib", "out_of_range", fmt.Sprint("memory_mib must be at least ", minMemoryMiB))
	case t.HealthPath != "" && !healthPath.MatchString(t.HealthPath):
		return hcp.InvalidField("/health_check_path", "invalid_path", "health_check_path must be a path without spaces, such as /healthz")
	case t.Handler != "" && !handlerName.MatchString(t.Handler):
		return hcp.InvalidField("/handler", "invalid_handler", "handler must be a file without its ending and a function, such as main.handler")
	case (t.Username == "") != (t.Password == ""):
		return hcp.InvalidField("/registry_secret", "required", "a private registry needs both registry_username and registry_secret")
	case strings.Contains(t.Username, ":"):
		return hcp.InvalidField("/registry_username", "invalid_name", "registry_username cannot have a colon")
	case a.Kind == KindService:
		if err := checkImage(t.Image); err != nil {
			return err
		}
	}
	_, err := parseTraffic(a.traffic)
	return cmp.Or(err, a.template.checkTexts(), admitPublic(a), a.triggers.admit())
}

func checkImage(image string) error {
	if _, err := reference.ParseDockerRef(image); err != nil {
		return invalid("/image", "invalid_image", "image is not valid: "+err.Error(),
			"give it in lowercase and without a scheme, such as registry.example.com/shop:1.2")
	}
	return nil
}

func (t template) checkTexts() error {
	texts := slices.Concat(t.Command, t.Args)
	for field, variables := range map[string]map[string]string{"env": t.Env, "secrets": t.Secrets} {
		for name, value := range variables {
			_, isPlain := t.Env[name]
			switch {
			case !variableName.MatchString(name):
				return hcp.InvalidField("/"+field, "invalid_name", fmt.Sprintf("%.80q is not the name of a variable, such as LOG_LEVEL", name))
			case name == "PORT", name == "HCP_REVISION", name == handlerVariable:
				return hcp.InvalidField("/"+field, "reserved", "HCP sets the variable "+name+" itself; remove it")
			case isPlain && field == "secrets":
				return hcp.InvalidField("/secrets", "repeated", "the variable "+name+" is both in env and in secrets; remove one")
			}
			texts = append(texts, name, value)
		}
	}
	switch all := strings.Join(texts, ""); {
	case len(t.Env)+len(t.Secrets) > maxVariables:
		return hcp.InvalidField("/env", "too_many", fmt.Sprintf("env and secrets can have at most %d variables together", maxVariables))
	case len(all) > maxTextBytes:
		return hcp.InvalidField("/env", "too_large", "the command and the variables can have at most 32 KiB together")
	case strings.Contains(all, "\x00"):
		return hcp.InvalidField("/env", "invalid_value", "the command and the variables cannot have a NUL character")
	}
	return nil
}

// alsoNeeds keeps a role that only deploys from getting at secrets, messages and events through its own code.
func alsoNeeds(stored, next settings) (actions []string) {
	need := func(isNeeded bool, action string) {
		if isNeeded {
			actions = append(actions, action)
		}
	}
	t, before := next.triggers, stored.triggers
	isNewTemplate := !stored.template.equal(next.template)
	isNewCode := isNewTemplate || !maps.Equal(stored.traffic, next.traffic)
	need(isNewTemplate && (len(next.template.Secrets) > 0 || next.template.Password != ""), keyvault.ActionReadValue)
	need(t.queue != "" && (isNewCode || t.queue != before.queue), servicebus.ActionReceive)
	need(t.deadLetterQueue != "" && t.deadLetterQueue != before.deadLetterQueue, servicebus.ActionSend)
	need(len(t.eventTypes) > 0 && (isNewCode || !slices.Equal(t.eventTypes, before.eventTypes)), string(auth.EventRead))
	need(next.loadBalancer != "" && (next.loadBalancer != stored.loadBalancer || next.host != stored.host), "http_route.create")
	return actions
}

func prepare(ctx context.Context, a app, env kind.Env) error {
	h := &a.status.Private
	isNew := h.needsRevision(a.template)
	if _, err := h.splitOf(a.traffic, h.latestNumber(isNew)); err != nil {
		return err
	}
	if shares, _ := parseTraffic(a.traffic); isNew && shares[latest] == 0 && shares[h.latestNumber(isNew)] == 0 {
		a.warn("the new revision gets no requests, because traffic names only earlier ones")
	}
	if a.stored != nil && !isNew && env.Sets("image") {
		a.warn("the image is unchanged, so its tag is not resolved again; run redeploy for that")
	}
	if left := h.revision(h.latestNumber(false)); isNew && h.isRolledBack() && left.Template.hasCodeOf(a.template) {
		a.warn("this ends the rollback, and deploys the image or the source of revision %d again", left.Number)
	}
	return cmp.Or(prepareRevision(ctx, a, env, isNew), checkFits(ctx, a, env), preparePublic(ctx, a, env), a.triggers.prepare(ctx, a, env),
		claimPort(ctx, a, env))
}

// prepareRevision keeps the secrets from being deleted. It resolves their names only for a new revision, because they may have changed.
func prepareRevision(ctx context.Context, a app, env kind.Env, isNew bool) error {
	newest := a.status.Private.revision(a.status.Private.latestNumber(false))
	if isNew {
		r, err := newRevision(ctx, env.Store, a)
		if err != nil {
			return err
		}
		newest = &r
	}
	isConnected := map[string]bool{a.template.Password: true} // Its field is a reference.
	for _, name := range slices.Sorted(maps.Keys(newest.Secrets)) {
		id := newest.Secrets[name].ID
		if _, err := keyvault.FindSecret(ctx, env.Store, a.Project, id); err == nil && !isConnected[id] {
			env.Connect(hcp.EdgeConnectedTo, id)
			isConnected[id] = true
		}
	}
	return nil
}

// checkFits refuses what no new environment or node could run, before any VM is created.
func checkFits(ctx context.Context, a app, env kind.Env) error {
	e, exists, err := environmentOn(ctx, env.Store, a.Project, a.subnet)
	if err == nil && !exists {
		e = Environment{Meta: a.Meta, Spec: EnvironmentSpec{Subnet: a.subnet}}
		if err = pair().Prepare(ctx, &e, env); err == nil {
			e.Status.Private.NodeFlavor, err = nodeFlavor(ctx, env.Store, a.Project, "")
		}
	}
	if err != nil {
		return err
	}
	// This is what the kernel and the kubelet leave, as the cluster's autoscaling estimates it.
	flavor := e.Status.Private.NodeFlavor
	cpu, memory := flavor.VCPUs*1000-100, flavor.MemoryMiB*93/100-356
	hint := "lower it, or give the subnet's container environment a larger node_flavor; create one first if there is none"
	switch message := "%s can be at most %d on nodes with the flavor " + strings.ReplaceAll(flavor.Name, "%", "%%"); {
	case a.template.MemoryMiB > memory:
		return invalid("/memory_mib", "too_large", fmt.Sprintf(message, "memory_mib", memory), hint)
	case a.template.CPUMillis > cpu:
		return invalid("/cpu_millis", "too_large", fmt.Sprintf(message, "cpu_millis", cpu), hint)
	}
	return nil
}

// claimPort derives the port from the ID, so that a new app rarely gets the URL of a deleted one.
func claimPort(ctx context.Context, a app, env kind.Env) error {
	claim := func(port int) resource.Claim {
		return resource.Claim{Scope: a.subnet + "/container-ports", First: strconv.Itoa(port), Last: strconv.Itoa(port)}
	}
	h := &a.status.Private
	if h.Port == 0 {
		others, err := appsOn(ctx, env.Store, a.Project, a.subnet)
		if err != nil {
			return err
		}
		if len(others) >= workload.MaxApps {
			return hcp.Errorf(hcp.CodeConflict, "too_many", "a subnet can have at most %d container services and functions", workload.MaxApps).
				WithHint("delete one, or choose another subnet")
		}
		hash := fnv.New32a()
		_, _ = fmt.Fprint(hash, a.ID, env.RacesLost) // A hash never fails.
		h.Port = workload.ControlPort + 1 + int(hash.Sum32()%workload.AppPorts)
	}
	holder, err := env.Claim(ctx, claim(h.Port))
	if holder != "" {
		return kind.ErrRace
	}
	return err
}
