package kind

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// verb is what a Verb has in addition to its descriptor and its steps.
type verb struct {
	args      reflect.Type
	check     func(resource.Resource, json.RawMessage) error
	alsoNeeds []string
	change    func(context.Context, Env, json.RawMessage) error
	revokes   bool

	makesRecoveryData bool
}

// addTo describes a verb whose steps the kind already has.
func (v Verb[S, T]) addTo(k *Kind) (err error) {
	described := v1.KindVerb{Name: v.Name, Summary: v.Summary, Async: len(k.steps[k.JobKind(v.Name)]) > 0, Operator: v.Operator}
	erased := verb{args: reflect.TypeOf(v.Args), alsoNeeds: v.AlsoNeeds, revokes: v.Revokes, makesRecoveryData: v.MakesRecoveryData}
	if v.Change != nil {
		erased.change = v.change
	}
	if v.In != nil {
		described.In = &v.In
	}
	if v.Args != nil {
		described.Body = &v1.VerbBody{}
		described.Body.Fields, err = describeStruct(erased.args, inArgs)
		err = cmp.Or(err, convert(v.Args, &described.Body.Example))
	}
	if v.Check != nil {
		erased.check = func(r resource.Resource, args json.RawMessage) error {
			o, err := Decode[S, T](r)
			if err != nil {
				return err
			}
			o.args = args
			return v.Check(o)
		}
	}
	k.Verbs, k.verbs[v.Name] = append(k.Verbs, described), erased
	if err != nil {
		return fmt.Errorf("verb %s: %w", v.Name, err)
	}
	return nil
}

// VerbOf returns the verb of one of the kind's jobs.
func (k Kind) VerbOf(job hcp.JobKind) v1.KindVerb {
	if i := slices.IndexFunc(k.Verbs, func(v v1.KindVerb) bool { return k.JobKind(v.Name) == job }); i >= 0 {
		return k.Verbs[i]
	}
	return v1.KindVerb{}
}

// MakesRecoveryData reports whether a kind of job has Verb.MakesRecoveryData.
func (k Kind) MakesRecoveryData(job hcp.JobKind) bool {
	return k.verbs[k.VerbOf(job).Name].makesRecoveryData
}

// ArgsType returns the type of a verb's arguments, or nil if it has none.
func (k Kind) ArgsType(verb string) reflect.Type { return k.verbs[verb].args }

// ResolveArgs returns the arguments in a verb's body, with defaults and with IDs for references. It is nil for a verb without any.
func (k Kind) ResolveArgs(name string, body json.RawMessage, lookup Lookup) (*json.RawMessage, error) {
	described, _ := k.Verb(name)
	if described.Body == nil {
		return nil, nil
	}
	var given map[string]json.RawMessage
	if len(body) > 0 && json.Unmarshal(body, &given) != nil {
		return nil, errNoObject
	}
	values := map[string]json.RawMessage{}
	missing, err := merge(described.Args(), values, given, true, lookup)
	if err := cmp.Or(err, missing); err != nil {
		return nil, err
	}
	args := reflect.New(k.ArgsType(name)).Interface()
	if err := convert(values, args); err != nil {
		return nil, errWrongType.WithCause(err)
	}
	resolved, err := json.Marshal(args)
	return new(json.RawMessage(resolved)), err
}

// CheckVerb calls the Check of a job's verb.
func (k Kind) CheckVerb(job hcp.JobKind, r resource.Resource, args json.RawMessage) error {
	if check := k.verbs[k.VerbOf(job).Name].check; check != nil {
		return check(r, args)
	}
	return nil
}

// CheckState refuses a verb with In that the resource's state and phase do not allow.
func (k Kind) CheckState(v v1.KindVerb, r resource.Meta) error {
	isUsable := r.ObservedGeneration > 0 && (r.State == hcp.ResourceActive || r.State == hcp.ResourceUpdating || r.HasFailedUpdate())
	if isUsable && (slices.Contains(*v.In, string(r.State)) || slices.Contains(*v.In, r.Phase)) {
		return nil
	}
	if !isUsable {
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the %s has not been created, or is being deleted", k.Noun).
			WithHint("wait for its job, or retry that if it has failed")
	}
	return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the %s is %s, and %s needs it to be %s",
		k.Noun, cmp.Or(r.Phase, string(r.State)), v.Name, strings.Join(*v.In, " or ")).WithHint("explain the " + k.Noun + " to see why")
}

// Read is a document about a resource that is computed on request. ReadOf declares one.
type Read[S, T any] struct {
	described v1.KindRead
	erased    reader
}

type reader struct {
	result reflect.Type
	get    func(context.Context, resource.Resource, Sight) (any, error)
}

// ReadOf declares a read whose result is the struct R, with tags like those of a status. get must have no effect.
// A result with a secret field makes the read sensitive, and only then does get see the resource's secrets.
// If the result has a list of objects with the read's name, hcpctl prints that as a table, followed by the field summary.
func ReadOf[R, S, T any](name, summary string, get func(context.Context, Object[S, T], Sight) (R, error)) Read[S, T] {
	erased := func(ctx context.Context, r resource.Resource, s Sight) (any, error) {
		o, err := Decode[S, T](r)
		if err != nil {
			return nil, err
		}
		return get(ctx, o, s)
	}
	return Read[S, T]{v1.KindRead{Name: name, Summary: summary}, reader{reflect.TypeFor[R](), erased}}
}

func (r Read[S, T]) addTo(k *Kind) (err error) {
	if r.described.Fields, err = describeStruct(r.erased.result, inResult); err != nil {
		return fmt.Errorf("read %s: %w", r.described.Name, err)
	}
	r.described.Sensitive = slices.ContainsFunc(r.described.Fields, func(f v1.KindField) bool { return f.Secret })
	k.Reads, k.readers[r.described.Name] = append(k.Reads, r.described), r.erased
	return nil
}

// ResultType returns the type of a read's result.
func (k Kind) ResultType(read string) reflect.Type { return k.readers[read].result }

// Read computes the result of a read. r must have its secrets if the read is sensitive.
func (k Kind) Read(ctx context.Context, name string, r resource.Resource, s Sight) (any, error) {
	s.parts = r.Parts
	return k.readers[name].get(ctx, r, s)
}
