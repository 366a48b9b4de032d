package object

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/internal/clock"
)

// gracePeriod is how long after an interrupt or a timeout the provider still tries to learn what it has changed.
const gracePeriod = 15 * time.Second

// withGrace returns a context that ends gracePeriod after ctx.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	graceful, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { clock.Real().AfterFunc(gracePeriod, cancel) })
	return graceful, func() { stop(); cancel() }
}

// withSecrets adds the write-only values, which only the configuration has.
func (r *managed) withSecrets(planned Values, config tftypes.Value) Values {
	want, configured := maps.Clone(planned), decode(config)
	for _, f := range r.t.Fields {
		if f.WriteOnly {
			want[f.Name] = configured[f.Name]
		}
	}
	return want
}

// keepGenerated copies the secrets that HCP has generated for a change, which no read returns.
func (r *managed) keepGenerated(state, changed Values) {
	for _, f := range r.t.Fields {
		if secret := changed.String(f.Name); f.Once && secret != "" {
			state[f.Name] = secret
		}
	}
}

func (r *managed) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	planned := decode(req.Plan.Raw)
	ctx, cancel := r.limit(r.showWarnings(ctx, &resp.Diagnostics, planned), planned, "create")
	defer cancel()
	graceful, release := withGrace(ctx)
	defer release()

	want := r.withSecrets(planned, req.Config.Raw)
	id, finish, err := r.t.Create(graceful, r.s, want)
	if err != nil {
		r.report(&resp.Diagnostics, "create", planned, err, r.importAdvice(graceful, planned)...)
		return
	}
	planned["id"] = id
	defer r.rememberRegion(graceful, resp.Private, &resp.Diagnostics)
	r.keepGenerated(planned, want)
	if finish != nil {
		err = finish(ctx)
	}
	read, readErr := r.t.Read(graceful, r.s, withoutUnknowns(planned))
	switch {
	case err == nil && readErr == nil:
		state, m := applied(r.t.Attributes(), planned, read)
		resp.State.Raw = encode(req.Plan.Raw.Type(), state)
		resp.Diagnostics.Append(remember(ctx, resp.Private, m)...)
		return
	case err != nil && session.IsNotFound(readErr): // The job has rolled back.
		r.report(&resp.Diagnostics, "create", planned, err)
		return
	case readErr == nil:
		planned = refreshed(r.t.Attributes(), planned, read, memory{})
	}
	resp.State.Raw = encode(req.Plan.Raw.Type(), withoutUnknowns(planned))
	r.report(&resp.Diagnostics, "create", planned, cmp.Or(err, readErr), fmt.Sprintf(
		"The %s %s is saved in the state as tainted, so the next apply replaces it. To keep it, run tofu untaint.", r.t.Noun, id))
}

// importAdvice looks for the object after any refusal, because a quota can refuse a duplicate before its name does.
func (r *managed) importAdvice(ctx context.Context, want Values) []string {
	find, key := r.t.Find, withoutUnknowns(want)
	if find == nil {
		if want.String("name") == "" {
			return nil
		}
		find, key["id"] = r.t.Read, r.t.nameIn(want)
	}
	found, err := find(ctx, r.s, key)
	if err != nil {
		return nil
	}
	found, _ = From(found, nil)
	id := found.String("lrn")
	if id == "" {
		for _, parent := range r.t.Parents {
			id += cmp.Or(found.String(parent), want.String(parent)) + "/"
		}
		id += found.String("id")
	}
	// The indentation keeps Terraform from wrapping the command.
	return []string{fmt.Sprintf("This %s already exists. If this is a replacement with create_before_destroy, give the new one "+
		"another name, or remove that setting. Otherwise, an apply that was killed may have created it. To manage it here, "+
		"run this command with the resource's address:\n\n  tofu import ADDRESS %s", r.t.Noun, id)}
}

func (r *managed) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	fields, planned := r.t.Attributes(), decode(req.Plan.Raw)
	ctx, cancel := r.limit(r.showWarnings(ctx, &resp.Diagnostics, planned), planned, "update")
	defer cancel()
	graceful, release := withGrace(ctx)
	defer release()

	// A refusal belongs to one plan. In the state, it would block the create that follows a delete outside Terraform.
	prior := recall(ctx, req.Private)
	prior.Refusal = ""
	resp.Diagnostics.Append(remember(ctx, resp.Private, prior)...)
	if err := r.checkRegion(ctx, req.Private); err != nil {
		r.report(&resp.Diagnostics, "update", planned, err)
		return
	}

	c := Change{Old: decode(req.State.Raw), New: r.withSecrets(planned, req.Config.Raw)}
	for _, f := range fields {
		if value := planned[f.Name]; IsKnown(value) && !f.equal(value, c.Old[f.Name]) {
			c.Fields = append(c.Fields, f.Name)
		}
	}
	var err error
	if r.t.Update != nil && len(c.Fields) > 0 {
		err = r.t.Update(ctx, r.s, c)
	}
	r.keepGenerated(planned, c.New)
	read, readErr := r.t.Read(graceful, r.s, c.Old)
	switch {
	case err == nil && readErr == nil:
		state, m := applied(fields, planned, read)
		m.Imported, m.Region = prior.Imported, prior.Region
		resp.State.Raw = encode(req.Plan.Raw.Type(), state)
		resp.Diagnostics.Append(remember(ctx, resp.Private, m)...)
		return
	case readErr == nil: // The state records the steps that succeeded.
		resp.State.Raw = encode(req.Plan.Raw.Type(), refreshed(fields, c.Old, read, prior))
	}
	r.report(&resp.Diagnostics, "update", c.Old, cmp.Or(err, readErr))
}

func (r *managed) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state := decode(req.State.Raw)
	ctx, cancel := r.limit(r.showWarnings(ctx, &resp.Diagnostics, state), state, "delete")
	defer cancel()
	if err := r.checkRegion(ctx, req.Private); err != nil {
		r.report(&resp.Diagnostics, "delete", state, err)
		return
	}
	isGone, err := session.IsGone(r.t.project(state), r.t.Delete(ctx, r.s, state))
	if isGone {
		err = r.confirmGone(ctx, req.Private, state)
	}
	if err != nil {
		r.report(&resp.Diagnostics, "delete", state, err)
	}
}
