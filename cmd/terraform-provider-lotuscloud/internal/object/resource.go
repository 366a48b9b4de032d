package object

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	changeTimeout = 30 * time.Minute
	readTimeout   = 5 * time.Minute
	memoryKey     = "lotuscloud"
)

// managed implements the framework's resource interfaces. apply.go has the methods that change objects.
type managed struct {
	t Type
	s *session.Session
}

var (
	_ resource.ResourceWithConfigure      = (*managed)(nil)
	_ resource.ResourceWithValidateConfig = (*managed)(nil)
	_ resource.ResourceWithModifyPlan     = (*managed)(nil)
	_ resource.ResourceWithImportState    = (*managed)(nil)
)

// NewResource returns the resource that t declares.
func (t Type) NewResource() resource.Resource { return &managed{t: t} }

func (r *managed) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + r.t.Name
}

func (r *managed) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{MarkdownDescription: r.t.Doc, Attributes: attributes(r.t.Attributes(), false),
		Blocks: map[string]schema.Block{"timeouts": timeouts.BlockAll(ctx)}}
}

func (r *managed) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	r.s, _ = req.ProviderData.(*session.Session) // It is nil during validation.
}

func (r *managed) ValidateConfig(_ context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	resp.Diagnostics = validate(r.t.Attributes(), decode(req.Config.Raw))
}

func (r *managed) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		r.planDestroy(ctx, decode(req.State.Raw), &resp.Diagnostics)
		return
	}
	config, state, m := decode(req.Config.Raw), decode(req.State.Raw), recall(ctx, req.Private)
	if state == nil && m.Refusal != "" {
		r.report(&resp.Diagnostics, "replace", config, errors.New(m.Refusal))
		return
	}
	ctx, cancel := r.limit(ctx, config, "read")
	defer cancel()
	p, err := r.t.plan(r.showWarnings(ctx, &resp.Diagnostics, config), r.s, config, state, m.Imported)
	if err != nil {
		r.report(&resp.Diagnostics, "plan", config, err)
		return
	}
	if state != nil && r.t.PlanDelete != nil {
		m.Refusal = ""
		if err := r.t.PlanDelete(ctx, r.s, state); err != nil {
			m.Refusal = err.Error()
		}
		resp.Diagnostics.Append(remember(ctx, resp.Private, m)...)
	}
	resp.Plan.Raw = encode(req.Plan.Raw.Type(), p.New)
	for _, name := range p.Replace {
		resp.RequiresReplace.Append(path.Root(name))
	}
	for _, warning := range p.Warnings {
		resp.Diagnostics.AddWarning("Review the plan for "+r.title(config), warning)
	}
}

func (r *managed) planDestroy(ctx context.Context, state Values, diags *diag.Diagnostics) {
	ctx, cancel := r.limit(ctx, state, "read")
	defer cancel()
	if r.t.PlanDelete != nil {
		if err := r.t.PlanDelete(ctx, r.s, state); err != nil {
			r.report(diags, "destroy", state, err)
		}
	}
	if r.t.ReviewDelete == nil {
		return
	}
	warnings, err := r.t.ReviewDelete(ctx, r.s, state)
	if err != nil {
		r.report(diags, "destroy", state, err)
	}
	for _, warning := range warnings {
		diags.AddWarning("Review the plan for "+r.title(state), warning)
	}
}

func (r *managed) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state := decode(req.State.Raw)
	ctx, cancel := r.limit(ctx, state, "read")
	defer cancel()
	if err := r.checkRegion(ctx, req.Private); err != nil {
		r.report(&resp.Diagnostics, "read", state, err)
		return
	}
	read, err := r.t.Read(ctx, r.s, state)
	switch isGone, err := session.IsGone(r.t.project(state), err); {
	case isGone:
		if err := r.confirmGone(ctx, req.Private, state); err != nil {
			r.report(&resp.Diagnostics, "read", state, err)
			return
		}
		resp.State.RemoveResource(ctx)
	case err != nil:
		r.report(&resp.Diagnostics, "read", state, err)
	case r.t.inProject() && read.String("parent") != "": // Only an import can have put it into the state.
		r.report(&resp.Diagnostics, "manage", state, fmt.Errorf("it is a part of %s, which alone changes and deletes it; "+
			"manage that resource instead, and read the part with a data source", read["parent"]))
	default:
		next := refreshed(r.t.Attributes(), state, read, recall(ctx, req.Private))
		if err := r.recheck(ctx, next, read); err != nil {
			r.report(&resp.Diagnostics, "read", state, err)
			return
		}
		resp.State.Raw = encode(req.State.Raw.Type(), next)
		r.rememberRegion(ctx, resp.Private, &resp.Diagnostics)
	}
}

// recheck changes the state, because a plan can show a difference only if the state is not the configuration.
func (r *managed) recheck(ctx context.Context, state, read Values) error {
	for _, f := range r.t.Fields {
		if f.Recheck == nil {
			continue
		}
		value, err := f.Recheck(ctx, r.s, state, read)
		if err != nil {
			return err
		}
		state[f.Name] = plain(value)
	}
	return nil
}

func (r *managed) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	key, err := r.t.parseImportID(req.ID)
	if err == nil && r.t.inProject() && key["project"] == nil {
		err = useDefaultProject(r.s, key)
	}
	if err != nil {
		r.report(&resp.Diagnostics, "import", nil, err)
		return
	}
	resp.State.Raw = encode(resp.State.Raw.Type(), key)
	resp.Diagnostics.Append(remember(ctx, resp.Private, memory{Imported: true})...)
}

// parseImportID accepts an LRN, or an ID or name after any of the innermost parents.
func (t Type) parseImportID(id string) (Values, error) {
	if t.IDForm != "" {
		return Values{"id": id}, nil
	}
	if hcp.LooksLikeLRN(id) {
		lrn, err := hcp.ParseLRN(id)
		if t.inProject() && lrn.Project != "" {
			return Values{"id": id, "project": string(lrn.Project)}, err
		}
		return Values{"id": id}, err
	}
	names, parts := append(t.Parents[:len(t.Parents):len(t.Parents)], "id"), strings.Split(id, "/")
	if last := len(names) - 1; t.NameScope != "" && len(parts) == len(names)+1 {
		parts = append(parts[:last], parts[last]+"/"+parts[last+1])
	}
	key := Values{}
	for i, part := range parts {
		if part == "" || len(parts) > len(names) {
			return nil, errors.New("the import ID must be an LRN, or have the form " + t.ImportForm())
		}
		key[names[len(names)-len(parts)+i]] = part
	}
	return key, nil
}

// ImportForm describes the import IDs that are not LRNs, such as "[[PROJECT/]VM/]ID".
func (t Type) ImportForm() (form string) {
	for _, parent := range t.Parents {
		form = "[" + form + strings.ToUpper(parent) + "/]"
	}
	return form + cmp.Or(t.IDForm, "ID")
}

func useDefaultProject(s *session.Session, v Values) error {
	if s.DefaultProject == "" {
		return errors.New("no project is selected; set project here or in the provider block, or set HCP_PROJECT")
	}
	v["project"] = s.DefaultProject
	return nil
}

// limit applies the timeouts block, whose values the framework has validated.
func (r *managed) limit(ctx context.Context, v Values, operation string) (context.Context, context.CancelFunc) {
	block, _ := v["timeouts"].(map[string]any)
	timeout, err := time.ParseDuration(Values(block).String(operation))
	if err != nil {
		timeout = r.t.DefaultTimeout(operation)
	}
	return context.WithTimeout(ctx, timeout)
}

// DefaultTimeout returns the limit of create, read, update or delete if the timeouts block sets none.
func (t Type) DefaultTimeout(operation string) time.Duration {
	if operation == "read" {
		return readTimeout
	}
	return cmp.Or(t.Timeout, changeTimeout)
}

func (r *managed) title(v Values) string {
	return strings.TrimSpace(r.t.Noun + " " + cmp.Or(v.String("name"), v.String("id")))
}

func (r *managed) report(diags *diag.Diagnostics, verb string, v Values, err error, advice ...string) {
	diags.AddError("Cannot "+verb+" "+r.title(v), strings.Join(append([]string{session.Describe(err)}, advice...), "\n\n"))
}

// privateState is a type that the framework does not export.
type privateState interface {
	GetKey(ctx context.Context, key string) ([]byte, diag.Diagnostics)
	SetKey(ctx context.Context, key string, value []byte) diag.Diagnostics
}

func recall(ctx context.Context, private privateState) (m memory) {
	data, _ := private.GetKey(ctx, memoryKey)
	_ = json.Unmarshal(data, &m) // There is none before the first apply.
	return m
}

func remember(ctx context.Context, private privateState, m memory) diag.Diagnostics {
	data, _ := json.Marshal(m)
	return private.SetKey(ctx, memoryKey, data)
}
