package object

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// Query declares a data source. Read receives the configuration, in which a ProjectField has its default.
type Query struct {
	Name, Noun, Doc string
	Example         string // If it is empty, the reference page shows a lookup by name.
	Fields          []Field
	Read            ReadFunc
}

// Query returns the data source that finds one object of the type by ID or name. It needs only Type.Read.
func (t Type) Query() Query {
	q := Query{Name: t.Name, Noun: t.Noun, Doc: "Reads one " + t.Noun + "."}
	for _, f := range t.Attributes() {
		switch {
		case f.Name == "project" && t.inProject():
			q.Fields = append(q.Fields, Field{Name: f.Name, Doc: f.Doc, Use: OptionalComputed, Unreadable: true})
		case f.Name == "id":
			q.Fields = append(q.Fields, Field{Name: f.Name, Doc: "The ID or LRN of the " + t.Noun + ".", Use: OptionalComputed})
		case f.Name == "name" || f.Name == t.NameScope || slices.Contains(t.Parents, f.Name):
			q.Fields = append(q.Fields, Field{Name: f.Name, Doc: f.Doc, Use: OptionalComputed})
		default:
			q.Fields = append(q.Fields, Outputs(f)...)
		}
	}
	q.Read = func(ctx context.Context, s *session.Session, config Values) (Values, error) {
		if (config["id"] == nil) == (config["name"] == nil) {
			return nil, errors.New("set exactly one of id and name")
		}
		if config["id"] != nil && config[t.NameScope] != nil {
			return nil, errors.New("set " + t.NameScope + " only together with name")
		}
		return t.Read(ctx, s, config.With("id", cmp.Or(config.String("id"), t.nameIn(config))))
	}
	return q
}

// Outputs returns the fields that can be read, as computed ones.
func Outputs(fields ...Field) (outputs []Field) {
	for _, f := range fields {
		if (!f.Unreadable || f.Once && f.Use == Computed) && !f.WriteOnly { // Released data sources have such a secret, as null.
			outputs = append(outputs, Field{Name: f.Name, Doc: f.Doc, Kind: f.Kind, Use: Computed, Enum: f.Enum,
				Sensitive: f.Sensitive, Fields: Outputs(f.Fields...)})
		}
	}
	return outputs
}

// NewDataSource returns the data source that q declares.
func (q Query) NewDataSource() datasource.DataSource { return &dataSource{q: q} }

type dataSource struct {
	q Query
	s *session.Session
}

var (
	_ datasource.DataSourceWithConfigure      = (*dataSource)(nil)
	_ datasource.DataSourceWithValidateConfig = (*dataSource)(nil)
)

func (d *dataSource) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + d.q.Name
}

func (d *dataSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = schema.Schema{MarkdownDescription: d.q.Doc, Attributes: map[string]schema.Attribute{}}
	for name, attribute := range attributes(d.q.Fields, false) {
		resp.Schema.Attributes[name] = attribute
	}
}

func (d *dataSource) Configure(_ context.Context, req datasource.ConfigureRequest, _ *datasource.ConfigureResponse) {
	d.s, _ = req.ProviderData.(*session.Session)
}

func (d *dataSource) ValidateConfig(_ context.Context, req datasource.ValidateConfigRequest, resp *datasource.ValidateConfigResponse) {
	resp.Diagnostics = validate(d.q.Fields, decode(req.Config.Raw))
}

func (d *dataSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	state, err := d.q.read(ctx, d.s, decode(req.Config.Raw))
	if err != nil {
		resp.Diagnostics.AddError("Cannot read "+d.q.Noun, session.Describe(err))
		return
	}
	resp.State.Raw = encode(req.Config.Raw.Type(), state)
}

func (q Query) read(ctx context.Context, s *session.Session, config Values) (Values, error) {
	inProject := slices.ContainsFunc(q.Fields, func(f Field) bool { return f.Name == "project" && f.Unreadable })
	if inProject && config["project"] == nil {
		if err := useDefaultProject(s, config); err != nil {
			return nil, err
		}
	}
	read, err := q.Read(ctx, s, config)
	state := refreshed(q.Fields, config, read, memory{})
	for name, value := range config {
		if value != nil {
			state[name] = value
		}
	}
	return state, err
}
