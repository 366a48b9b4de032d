package observability

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/internal/logio"
)

// TraceConfig says where spans go.
type TraceConfig struct {
	File          string // takes OTLP as JSON, one batch a line; empty: none
	Node, Version string
	Getenv        func(string) string // the standard OTEL_ variables
}

// OpenTracer makes the tracer; nil when neither a file nor a collector was named.
func OpenTracer(ctx context.Context, cfg TraceConfig) (*Tracer, error) {
	var options []sdk.TracerProviderOption
	var file *logio.File
	if cfg.File != "" {
		var err error
		if file, err = logio.Open(cfg.File, 0o600); err != nil {
			return nil, hcp.Errorf(hcp.CodeUnavailable, "unwritable", "cannot write to trace.file %s", cfg.File).
				WithHint("choose another file, or give this user write permission").WithCause(err)
		}
		exporter, err := otlptrace.New(ctx, &lines{file: file})
		if err != nil {
			return nil, err
		}
		options = append(options, sdk.WithBatcher(exporter))
	}
	if hasCollector(cfg.Getenv) {
		if p := cfg.protocol(); p != "" && p != "http/protobuf" {
			return nil, hcp.Errorf(hcp.CodeInvalidRequest, "trace_protocol", "hcpd exports traces only over http/protobuf, not %q", p).
				WithHint("use the collector's HTTP port (usually 4318) and unset OTEL_EXPORTER_OTLP_PROTOCOL")
		}
		exporter, err := otlptracehttp.New(ctx) // reads the rest of the variables itself
		if err != nil {
			return nil, err
		}
		options = append(options, sdk.WithBatcher(exporter))
	}
	if len(options) == 0 {
		return nil, nil
	}
	about, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(attribute.String("service.name", "hcpd"),
		attribute.String("service.version", cfg.Version), attribute.String("service.instance.id", cfg.Node)), resource.WithFromEnv())
	if err != nil {
		return nil, err
	}
	t := newTracer(append(options, sdk.WithResource(about), sdk.WithSampler(sampler(cfg.Getenv)))...)
	t.file = file
	return t, nil
}

// Reopen reopens the trace file after log rotation. It does nothing if there is no such file.
func (t *Tracer) Reopen() error {
	if t == nil || t.file == nil {
		return nil
	}
	return t.file.Reopen()
}

func hasCollector(env func(string) string) bool {
	return env("OTEL_EXPORTER_OTLP_ENDPOINT")+env("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != "" &&
		env("OTEL_TRACES_EXPORTER") != "none" && !strings.EqualFold(env("OTEL_SDK_DISABLED"), "true")
}

func (c TraceConfig) protocol() string {
	if p := c.Getenv("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"); p != "" {
		return p
	}
	return c.Getenv("OTEL_EXPORTER_OTLP_PROTOCOL")
}

// sampler decides by the trace's id alone, whoever the parent is: so each node, and each
// process after a restart, keeps or drops the same traces as a whole.
func sampler(env func(string) string) sdk.Sampler {
	switch strings.TrimPrefix(env("OTEL_TRACES_SAMPLER"), "parentbased_") {
	case "always_off":
		return sdk.NeverSample()
	case "traceidratio":
		if share, err := strconv.ParseFloat(env("OTEL_TRACES_SAMPLER_ARG"), 64); err == nil {
			return sdk.TraceIDRatioBased(share)
		}
	}
	return sdk.AlwaysSample()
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
