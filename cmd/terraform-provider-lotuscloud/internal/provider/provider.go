// Package provider connects the provider block, the resources and the data sources to the plugin framework.
package provider

import (
	"cmp"
	"context"
	"os"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lotuscloud/hcp/api/client"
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
	resp.Schema = schema.Schema{Attributes: map[string]schema.Attribute{
		"server":  schema.StringAttribute{Optional: true, MarkdownDescription: "The URL of HCP. Defaults to `HCP_SERVER`."},
		"project": schema.StringAttribute{Optional: true, MarkdownDescription: "The project of new resources. Defaults to `HCP_PROJECT`."},
		"token":   schema.StringAttribute{Optional: true, Sensitive: true, MarkdownDescription: "Defaults to `HCP_TOKEN`."},
	}}
}

func (p lotusCloud) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	var config struct {
		Server  types.String `tfsdk:"server"`
		Project types.String `tfsdk:"project"`
		Token   types.String `tfsdk:"token"`
	}
	if resp.Diagnostics.Append(req.Config.Get(ctx, &config)...); resp.Diagnostics.HasError() {
		return
	}
	c, err := client.New(cmp.Or(config.Server.ValueString(), os.Getenv("HCP_SERVER")), cmp.Or(config.Token.ValueString(), os.Getenv("HCP_TOKEN")),
		client.WithUserAgent("terraform-provider-lotuscloud/"+p.version))
	if err != nil {
		resp.Diagnostics.AddError("Cannot configure the provider", session.Describe(err))
		return
	}
	s := &session.Session{Client: c, DefaultProject: cmp.Or(config.Project.ValueString(), os.Getenv("HCP_PROJECT"))}
	resp.ResourceData, resp.DataSourceData = s, s
}

func (p lotusCloud) Resources(context.Context) (all []func() resource.Resource) {
	for _, t := range resources.Types(p.kinds) {
		all = append(all, t.NewResource)
	}
	return all
}

func (p lotusCloud) DataSources(context.Context) (all []func() datasource.DataSource) {
	for _, q := range resources.Queries(p.kinds) {
		all = append(all, q.NewDataSource)
	}
	return all
}
