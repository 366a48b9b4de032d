package object

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral/schema"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// NewEphemeralResource returns q as an ephemeral resource, whose result is stored in no plan or state.
func (q Query) NewEphemeralResource() ephemeral.EphemeralResource { return &ephemeralResource{q: q} }

type ephemeralResource struct {
	q Query
	s *session.Session
}

var (
	_ ephemeral.EphemeralResourceWithConfigure      = (*ephemeralResource)(nil)
	_ ephemeral.EphemeralResourceWithValidateConfig = (*ephemeralResource)(nil)
)

func (e *ephemeralResource) Metadata(_ context.Context, req ephemeral.MetadataRequest, resp *ephemeral.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + e.q.Name
}

func (e *ephemeralResource) Schema(_ context.Context, _ ephemeral.SchemaRequest, resp *ephemeral.SchemaResponse) {
	resp.Schema = schema.Schema{MarkdownDescription: e.q.Doc, Attributes: map[string]schema.Attribute{}}
	for name, attribute := range attributes(e.q.Fields, false) {
		resp.Schema.Attributes[name] = attribute
	}
}

func (e *ephemeralResource) Configure(_ context.Context, req ephemeral.ConfigureRequest, _ *ephemeral.ConfigureResponse) {
	e.s, _ = req.ProviderData.(*session.Session)
}

func (e *ephemeralResource) ValidateConfig(_ context.Context, req ephemeral.ValidateConfigRequest, resp *ephemeral.ValidateConfigResponse) {
	resp.Diagnostics = validate(e.q.Fields, decode(req.Config.Raw))
}

func (e *ephemeralResource) Open(ctx context.Context, req ephemeral.OpenRequest, resp *ephemeral.OpenResponse) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	result, err := e.q.read(ctx, e.s, decode(req.Config.Raw))
	if err != nil {
		resp.Diagnostics.AddError("Cannot read "+e.q.Noun, session.Describe(err))
		return
	}
	resp.Result.Raw = encode(req.Config.Raw.Type(), result)
}
