package manifest

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failedjob"
)

// compareParallel is how many comparisons are requested at a time.
const compareParallel = 8

// Compare has the server compare the fields that it never returns, such as passwords and user data. Call it before Plan,
// which otherwise takes them as unchanged. Without mayUpdate the plan only reports a difference, because the manifest
// may have a value that was revoked.
func (w *World) Compare(ctx context.Context, at Clients, docs []Document, mayUpdate bool) error {
	results := make([][]v1.ComparedField, len(docs))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(compareParallel)
	for i, d := range docs {
		fields, send := w.comparisonOf(ctx, at, d)
		if len(fields) == 0 {
			continue
		}
		group.Go(func() error {
			comparison, err := send()
			results[i] = comparison.Fields
			if _, isRefusal := errors.AsType[*client.Problem](err); !isRefusal || hcp.IsCode(err, hcp.CodeUnavailable) {
				return err
			}
			for _, name := range fields { // A refusal does not keep the rest of the document from being applied.
				results[i] = append(results[i], v1.ComparedField{Name: name, Result: v1.CompareUnknown, Reason: whyNotCompared(err)})
			}
			return nil
		})
	}
	err := group.Wait()
	w.compared = map[string][]v1.ComparedField{}
	for i, d := range docs {
		for j, f := range results[i] {
			if f.Result == v1.CompareUpdatable && !mayUpdate {
				results[i][j].Result = v1.CompareFixed
				results[i][j].Reason = "it may have been rotated; add --update-secrets to replace it with the manifest's value"
			}
		}
		w.compared[d.key()] = results[i]
	}
	return err
}

func whyNotCompared(refusal error) string {
	if isUnsupported(refusal) {
		return "the server is too old for that"
	}
	return hcp.AsError(refusal).Message
}

// comparisonOf returns the fields of a document that only the server can compare, and the request. There are none unless
// its resource exists.
func (w *World) comparisonOf(ctx context.Context, at Clients, d Document) (fields []string, send func() (v1.Comparison, error)) {
	p := w.projects[d.Meta.Project]
	if p == nil || p.err != nil {
		return nil, nil
	}
	switch spec := d.Spec.(type) {
	case *VM:
		now, exists := p.vms[d.Meta.Name]
		if exists && len(spec.SSHKeys) > 0 {
			fields = append(fields, "ssh_keys")
		}
		if exists && spec.UserData != "" {
			fields = append(fields, "user_data")
		}
		return fields, func() (v1.Comparison, error) {
			return at.Project(d.Meta.Project).CompareVM(ctx, string(now.ID), v1.CompareVM{UserData: spec.UserData, SSHKeys: spec.SSHKeys})
		}
	case *Resource:
		now := p.resources.named(spec.Kind, d.identity())
		if now == nil || skipReason(d, now) != "" || failedjob.Verb(*now) == "create" && !isOutdated(now.LastJob) {
			return nil, nil
		}
		secrets := map[string]string{}
		for _, f := range spec.declared() {
			if value, _ := spec.Fields[f.Name].(string); f.Secret && value != "" {
				fields, secrets[f.Name] = append(fields, f.Name), value
			}
		}
		return fields, func() (v1.Comparison, error) {
			return at.In(d.Meta.Project).Resources(spec.Kind).Compare(ctx, now.ID, secrets)
		}
	}
	return nil, nil
}

// noteUnapplied records the compared fields that the change leaves alone, although they differ or may differ.
func (c *Change) noteUnapplied(compared []v1.ComparedField) {
	for _, f := range compared {
		switch f.Result {
		case v1.CompareFixed:
			c.Unapplied = append(c.Unapplied, Field{Name: f.Name, New: "differs", Note: "not applied: " + f.Reason})
		case v1.CompareUnknown:
			if c.Warning != "" {
				c.Warning += "; "
			}
			c.Warning += "spec." + f.Name + " was not compared, so a change of it is not applied: " + f.Reason
		}
	}
}

// updateSecrets adds the secrets that differ to the body of an update. It adds the equal ones too, because the server
// validates a certificate only together with its key.
func (c *resourceChange) updateSecrets(compared []v1.ComparedField, body map[string]any) {
	c.noteUnapplied(compared)
	if !slices.ContainsFunc(compared, func(f v1.ComparedField) bool { return f.Result == v1.CompareUpdatable }) {
		return
	}
	for _, f := range c.spec.declared() {
		i := slices.IndexFunc(compared, func(one v1.ComparedField) bool { return one.Name == f.Name })
		if i < 0 || f.Immutable || compared[i].Result == v1.CompareFixed {
			continue
		}
		body[f.Name] = c.spec.Fields[f.Name]
		if compared[i].Result == v1.CompareUpdatable {
			c.field(Field{Name: f.Name, New: c.text(f, body[f.Name]), Note: "it differs from the stored value"})
		}
	}
}
