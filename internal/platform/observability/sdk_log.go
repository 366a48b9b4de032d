package observability

import (
	"context"
	"errors"
	"log/slog"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// captureSDK sends the process-wide messages of the OpenTelemetry SDK to the log, without their values.
func captureSDK(e environment) {
	otel.SetLogger(logr.New(sdkLog{e}))
	// What reaches this handler is also reported, with the variable's name, by environment and loggedClient.
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(error) {}))
}

// sdkLog is a logr.LogSink for the SDK's errors, which quote the variable that they reject.
type sdkLog struct{ env environment }

func (sdkLog) Init(logr.RuntimeInfo)            {}
func (sdkLog) Enabled(int) bool                 { return false }
func (sdkLog) Info(int, string, ...any)         {}
func (l sdkLog) WithValues(...any) logr.LogSink { return l }
func (l sdkLog) WithName(string) logr.LogSink   { return l }

func (l sdkLog) Error(_ error, message string, _ ...any) {
	l.env.log.Warn("the OpenTelemetry SDK reported an error", slog.String("operation", message))
}

// loggedClient logs when exports to a destination begin and cease to fail.
type loggedClient struct {
	otlptrace.Client
	env         environment
	destination string
}

func (c loggedClient) UploadTraces(ctx context.Context, batch []*tracepb.ResourceSpans) error {
	err := c.Client.UploadTraces(ctx, batch)
	if err != nil {
		err = errors.New(c.env.redact(err.Error()))
	}
	faultlog.Warn(c.env.log, err, "failed to export traces", "to", c.destination)
	return err
}
