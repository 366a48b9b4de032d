package observability

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"net/url"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/logio"
)

// TraceConfig says where spans go.
type TraceConfig struct {
	File          string // takes OTLP as JSON, one batch a line; empty: none
	Node, Version string
	Getenv        func(string) string // the standard OTEL_ variables
	Log           *slog.Logger
}

// OpenTracer makes the tracer; nil when neither a file nor a collector was named.
func OpenTracer(ctx context.Context, cfg TraceConfig) (*Tracer, error) {
	env := environment{getenv: cfg.Getenv, log: cfg.Log}
	collector, err := env.collector()
	if err != nil || collector == nil && cfg.File == "" {
		return nil, err
	}
	captureSDK(env)
	var clients []loggedClient
	var file *logio.File
	if cfg.File != "" {
		if file, err = logio.Open(cfg.File, 0o600); err != nil {
			return nil, hcp.Errorf(hcp.CodeUnavailable, "unwritable", "cannot write to trace.file %s", cfg.File).
				WithHint("choose another file, or give this user write permission").WithCause(err)
		}
		clients = append(clients, loggedClient{&lines{file: file}, env, "trace.file"})
	}
	if collector != nil {
		clients = append(clients, loggedClient{newCollectorClient(*collector), env, "collector"})
	}
	about, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(attribute.String("service.name", "hcpd"),
		attribute.String("service.version", cfg.Version), attribute.String("service.instance.id", cfg.Node)), resource.WithFromEnv())
	if _, badEscape := url.PathUnescape(cfg.Getenv("OTEL_RESOURCE_ATTRIBUTES")); err != nil || badEscape != nil { // The valid pairs remain.
		env.ignore("OTEL_RESOURCE_ATTRIBUTES", "comma-separated key=value pairs with percent-encoded values")
	}
	options, batching := []sdk.TracerProviderOption{sdk.WithResource(withValidUTF8(about))}, env.batching()
	for _, client := range clients {
		exporter, err := otlptrace.New(ctx, client)
		if err != nil {
			return nil, err
		}
		options = append(options, sdk.WithBatcher(exporter, batching...))
	}
	t := newTracer(options...)
	t.file, t.sampler = file, env.sampler()
	return t, nil
}

// Reopen reopens the trace file after log rotation. It does nothing if there is no such file.
func (t *Tracer) Reopen() error {
	if t == nil || t.file == nil {
		return nil
	}
	return t.file.Reopen()
}

// lines writes each batch as one line of OTLP's JSON, which collectors and the web pages
// of tracing systems read.
type lines struct{ file *logio.File }

func (*lines) Start(context.Context) error { return nil }

func (l *lines) Stop(context.Context) error { return l.file.Close() }

func (l *lines) UploadTraces(_ context.Context, batch []*tracepb.ResourceSpans) error {
	line, err := otlpJSON(&tracepb.TracesData{ResourceSpans: batch})
	if err != nil {
		return err
	}
	_, err = l.file.Write(append(line, '\n'))
	return err
}

// otlpJSON differs from the JSON of protocol buffers: ids are hex, not base64.
func otlpJSON(m proto.Message) ([]byte, error) {
	plain, err := protojson.MarshalOptions{UseEnumNumbers: true}.Marshal(m)
	if err != nil {
		return nil, err
	}
	var tree any
	if err := json.Unmarshal(plain, &tree); err != nil {
		return nil, err
	}
	return json.Marshal(withHexIDs(tree))
}

func withHexIDs(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = withHexIDs(v[i])
		}
	case map[string]any:
		for k := range v {
			text, isText := v[k].(string)
			if raw, err := base64.StdEncoding.DecodeString(text); isText && err == nil && (k == "traceId" || k == "spanId" || k == "parentSpanId") {
				v[k] = hex.EncodeToString(raw)
				continue
			}
			v[k] = withHexIDs(v[k])
		}
	}
	return v
}

// withValidUTF8 replaces the bytes that would make every batch fail to encode, as in site=Z%FCrich.
func withValidUTF8(about *resource.Resource) *resource.Resource {
	attributes := about.Attributes()
	for i, a := range attributes {
		if a.Value.Type() == attribute.STRING {
			attributes[i].Value = attribute.StringValue(strings.ToValidUTF8(a.Value.AsString(), "\uFFFD"))
		}
	}
	return resource.NewWithAttributes(about.SchemaURL(), attributes...)
}
