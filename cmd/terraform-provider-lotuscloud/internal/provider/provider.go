// Package provider connects the provider block, the resources and the data sources to the plugin framework.
package provider

import (
	"context"
	"os"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/resources"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// Address is the provider's source address. Its domain is reserved for private use, so no public registry can serve it.
const Address = "hcp.internal/lotuscloud/lotuscloud"

type lotusCloud struct {
	version string
	kinds   []v1.Kind
}

// New returns the constructor of a provider that has a resource and a data source for each of the kinds.
func New(version string, kinds []v1.Kind) func() provider.Provider {
	return func() provider.Provider { return lotusCloud{version, kinds} }
}

func (p lotusCloud) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "lotuscloud", p.version
}

func (lotusCloud) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema = schema.Schema{Attributes: map[string]schema.Attribute{}}
	for _, s := range Settings() {
		resp.Schema.Attributes[s.Name] = schema.StringAttribute{Optional: true, Sensitive: s.Sensitive,
			MarkdownDescription: s.Doc + " Defaults to `" + s.Variable() + "`."}
	}
}

func (p lotusCloud) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	block := map[string]types.String{}
	for _, s := range Settings() {
		var value types.String
		resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root(s.Name), &value)...)
		block[s.Name] = value
	}
	if resp.Diagnostics.HasError() {
		return
	}
	cfg, credential, err := resolve(block, os.Getenv)
	if err != nil {
		resp.Diagnostics.AddError("Invalid provider configuration", err.Error())
		return
	}
	cfg.UserAgent = "terraform-provider-lotuscloud/" + p.version
	s, err := session.Connect(ctx, cfg)
	if err != nil {
		resp.Diagnostics.AddError("Cannot connect to HCP", session.Describe(err)+"\nCredential: "+credential)
		return
	}
	resp.ResourceData, resp.DataSourceData, resp.EphemeralResourceData = s, s, s
}

func (p lotusCloud) Resources(context.Context) (all []func() resource.Resource) {
	for _, t := range resources.Types(p.kinds) {
		all = append(all, t.NewResource)
	}
	return all
}

func (lotusCloud) EphemeralResources(context.Context) (all []func() ephemeral.EphemeralResource) {
	for _, q := range resources.Ephemerals() {
		all = append(all, q.NewEphemeralResource)
	}
	return all
}

func (p lotusCloud) DataSources(context.Context) (all []func() datasource.DataSource) {
	for _, q := range resources.Queries(p.kinds) {
		all = append(all, q.NewDataSource)
	}
	return all
}
