package kind

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

var kindName = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z]+)*$`)

// checkAttribute refuses a name that the Terraform resource of a kind could not have as an attribute.
func checkAttribute(name string) error {
	reserved := []string{
		"connection", "depends_on", "desired_count", "for_each", "lifecycle", "locals", "provider", "provisioner", "timeouts",
	}
	if slices.Contains(reserved, name) {
		return fmt.Errorf("the name %s is reserved in Terraform resources", name)
	}
	return nil
}

// typeName joins the words of a noun: "SSH key" becomes "SSHKey".
func typeName(noun string) (name string) {
	for _, word := range strings.Fields(noun) {
		name += strings.ToUpper(word[:1]) + word[1:]
	}
	return name
}

func (k *Kind) describeFields() error {
	taken := map[string]bool{}
	for f := range reflect.TypeFor[hcp.ResourceView]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		taken[name] = true
	}
	taken["health"] = false // See v1.Kind.HealthField.
	spec, err := describeStruct(k.SpecType, inSpec)
	var status []v1.KindField
	if err == nil && !k.Ops {
		status, err = describeStruct(k.StatusType, inStatus)
	}
	if err != nil {
		return err
	}
	k.Fields = append(spec, status...)
	for _, f := range k.Fields {
		if taken[f.Name] {
			err = errors.New("another field has its name")
		} else if !k.Ops {
			err = checkAttribute(f.Name)
		}
		if err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
		taken[f.Name] = true
	}
	return k.linkFields()
}

// linkFields checks the properties that name other fields, and lets an ID follow the text that it was resolved from.
func (k *Kind) linkFields() error {
	find := func(name string, isReadOnly bool) int {
		return slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Name == name && f.ReadOnly == isReadOnly })
	}
	inputs := slices.Clone(k.CopyOf)
	for _, f := range k.Fields {
		inputs = append(inputs, f.Follows...)
		if scope, _ := k.NameScope(); f.ScopesName && (f.Name != scope.Name || f.Ref == k.Name) {
			return fmt.Errorf("field %s: only one field can scope the name, and it must refer to another kind", f.Name)
		}
		if f.AssignedIn != "" && find(f.AssignedIn, true) < 0 {
			return fmt.Errorf("field %s: the status has no field %q for its assigned value", f.Name, f.AssignedIn)
		}
		switch id := find(f.IDField, true); {
		case f.Names == "":
		case id < 0:
			return fmt.Errorf("field %s: the status has no field %q for its ID", f.Name, f.IDField)
		case !f.Immutable && !slices.Contains(k.Fields[id].Follows, f.Name):
			k.Fields[id].Follows = append(k.Fields[id].Follows, f.Name)
		}
	}
	for _, name := range inputs {
		if find(name, false) < 0 {
			return fmt.Errorf("the spec has no field %q", name)
		}
	}
	return nil
}

func (k *Kind) validate() error {
	if _, _, isBuiltIn := hcp.ParseID(hcp.FormatID(k.IDKind(), [16]byte{6: 0x70})); isBuiltIn && !k.Custom || !kindName.MatchString(k.Name) {
		return errors.New("its name must be lowercase words with hyphens, and not that of a built-in kind")
	}
	if err := k.validateService(); err != nil {
		return err
	}
	if k.Summary == "" {
		return errors.New("it needs a summary")
	}
	if slices.ContainsFunc(k.Quota, func(r hcp.Resource) bool { return r == hcp.ResourceVMs || r == hcp.ResourceRunningVMs }) {
		return errors.New("it cannot count as a VM")
	}
	if k.Ops && (!k.HasJobs() || len(k.Verbs) > 1) {
		return errors.New("an operation of operators needs Create steps, and has no other verbs")
	}
	if (k.HasParts() || k.IsObserved()) && (k.Ops || !k.HasJobs()) {
		return errors.New("only a kind of projects that has Create steps can have parts or an observer")
	}
	if k.HasParts() && !k.IsObserved() {
		return errors.New("a kind with Parts needs Observe, which reports a part that is lost")
	}
	if k.KeepsDeleted && (k.HasJobs() || k.OpsScope || slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Ref != "" })) {
		return errors.New("only a kind of projects without jobs and references can keep deleted resources")
	}
	if (k.phase == nil) != (len(k.Phases) == 0) {
		return errors.New("it needs both Phase and Phases, or neither")
	}
	names := []string{"get", "list", "describe", "explain", "history", "read"}
	for _, verb := range k.Verbs {
		if err := k.validateVerb(verb); err != nil {
			return fmt.Errorf("verb %s: %w", verb.Name, err)
		}
		names = append(names, verb.Name)
	}
	for _, read := range k.Reads {
		names = append(names, read.Name)
	}
	for i, name := range names {
		if slices.Contains(names[:i], name) || !kindName.MatchString(name) {
			return fmt.Errorf("the name of the verb or read %q must be unique, and lowercase words with hyphens", name)
		}
	}
	return nil
}

// validateScope refuses what a resource without a project cannot have.
func (d Definition[S, T]) validateScope(k Kind) error {
	namesTenants := slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Ref == VM || f.Names != "" })
	switch {
	case !d.OpsScope && d.TenantsRead:
		return errors.New("only a kind with OpsScope can have TenantsRead")
	case !d.OpsScope:
	case d.Ops || d.Custom:
		return errors.New("a kind with OpsScope cannot have Ops or Custom")
	case namesTenants || d.Usage != nil || d.Meters != nil || d.DefaultLimit != 0 || d.Parts != nil || d.Observe != nil:
		return errors.New("a kind with OpsScope has no quota, meters, parts or observer, and names no VM, volume or zone")
	}
	return nil
}

func (k *Kind) validateVerb(verb v1.KindVerb) error {
	isStandard := slices.Contains([]string{resource.Create, resource.Update, resource.Delete}, verb.Name)
	own := k.verbs[verb.Name]
	switch hasSecret := slices.ContainsFunc(verb.Args(), func(f v1.KindField) bool { return f.Secret }); {
	case own.change != nil && (k.HasJobs() || verb.In != nil || own.check != nil):
		return errors.New("only a kind without jobs can have a verb with Change, which has no In or Check")
	case own.change == nil && (own.revokes || hasSecret):
		return errors.New("only a verb with Change can revoke, or have a secret argument")
	case verb.Async && !k.HasJobs(), !verb.Async && !isStandard && own.change == nil:
		return errors.New("a kind with jobs needs Create steps, and its own verbs need steps")
	}
	states := append([]string{string(hcp.ResourceActive), string(hcp.ResourceUpdating), string(hcp.ResourceError)}, k.Phases...)
	if verb.In != nil && slices.ContainsFunc(*verb.In, func(s string) bool { return !slices.Contains(states, s) }) {
		return fmt.Errorf("it can be allowed only in %s", strings.Join(states, ", "))
	}
	steps := k.Steps(k.JobKind(verb.Name))
	for i, s := range steps {
		ways := slices.DeleteFunc([]bool{s.Do != nil, s.Children != nil, s.AppliesParts(), s.DeletesChildren}, func(is bool) bool { return !is })
		switch {
		case slices.ContainsFunc(steps[:i], func(other JobStep) bool { return other.Name == s.Name }):
			return fmt.Errorf("two steps have the name %q", s.Name)
		case s.Name == "" || len(ways) != 1 || s.Do == nil && s.Undo != nil:
			return errors.New("a step needs a name, and either Do or Children or Parts")
		case s.AppliesParts() && !k.HasParts():
			return errors.New("a step applies parts, but the kind declares none")
		case verb.Name == resource.Delete && (s.Children != nil && !s.Independent || s.AppliesParts()):
			return errors.New("a delete cannot create owned children or parts")
		}
	}
	return nil
}
