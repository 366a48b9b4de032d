package observability

import (
	"cmp"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// environment reads the standard OTEL_ variables as the OpenTelemetry specification demands:
// enumerated values are case-insensitive, and an invalid value is reported and then ignored.
// Warnings never contain a value, because it may be a credential.
type environment struct {
	getenv func(string) string
	log    *slog.Logger
}

func (e environment) text(name string) string {
	return strings.TrimSpace(e.getenv(name))
}

func (e environment) enum(name string) string {
	return strings.ToLower(e.text(name))
}

func (e environment) ignore(name, expected string) {
	e.log.Warn("ignoring an invalid OpenTelemetry setting", "variable", name, "expected", expected)
}

// otlp returns the name of the exporter variable that applies: the one for traces, if it is set.
func (e environment) otlp(suffix string) string {
	if name := tracesPrefix + suffix; e.enum(name) != "" {
		return name
	}
	return generalPrefix + suffix
}

// choice returns the value of an enumerated variable, or "" if it is unset or invalid.
func (e environment) choice(name string, values ...string) string {
	value := e.enum(name)
	if value != "" && !slices.Contains(values, value) {
		e.ignore(name, "one of "+strings.Join(values, ", "))
		return ""
	}
	return value
}

// number returns the value of an integer variable, or fallback if it is unset or invalid.
func (e environment) number(name string, least, fallback int) int {
	if e.enum(name) == "" {
		return fallback
	}
	n, err := strconv.ParseInt(e.enum(name), 10, 32)
	if err != nil || int(n) < least {
		e.ignore(name, "an integer of at least "+strconv.Itoa(least))
		return fallback
	}
	return int(n)
}

// batching returns the options of the batch span processor. The SDK would read the same variables
// without validation, and panic on a negative size.
func (e environment) batching() []sdk.BatchSpanProcessorOption {
	queue := e.number("OTEL_BSP_MAX_QUEUE_SIZE", 1, sdk.DefaultMaxQueueSize)
	return []sdk.BatchSpanProcessorOption{
		sdk.WithMaxQueueSize(queue),
		sdk.WithMaxExportBatchSize(min(queue, e.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 1, sdk.DefaultMaxExportBatchSize))),
		sdk.WithBatchTimeout(time.Duration(e.number("OTEL_BSP_SCHEDULE_DELAY", 1, sdk.DefaultScheduleDelay)) * time.Millisecond),
		sdk.WithExportTimeout(time.Duration(e.number("OTEL_BSP_EXPORT_TIMEOUT", 0, sdk.DefaultExportTimeout)) * time.Millisecond),
	}
}

// sampler returns the configured sampler. The default follows the caller, and samples traces that begin here.
func (e environment) sampler() sdk.Sampler {
	name := cmp.Or(e.choice("OTEL_TRACES_SAMPLER", "always_on", "always_off", "traceidratio",
		"parentbased_always_on", "parentbased_always_off", "parentbased_traceidratio"), "parentbased_always_on")
	name, followsCaller := strings.CutPrefix(name, "parentbased_")
	root := sdk.AlwaysSample()
	switch name {
	case "always_off":
		root = sdk.NeverSample()
	case "traceidratio":
		ratio, err := strconv.ParseFloat(cmp.Or(e.enum("OTEL_TRACES_SAMPLER_ARG"), "1"), 64)
		if err == nil && ratio >= 0 && ratio <= 1 {
			root = sdk.TraceIDRatioBased(ratio)
		} else {
			e.ignore("OTEL_TRACES_SAMPLER_ARG", "a number from 0 to 1")
		}
	}
	if followsCaller {
		return sdk.ParentBased(root)
	}
	return root
}

// redact removes the values of the exporter's headers from text, such as a collector's error response.
func (e environment) redact(text string) string {
	for header := range strings.SplitSeq(e.getenv(e.otlp("HEADERS")), ",") {
		_, value, _ := strings.Cut(header, "=")
		decoded, _ := url.PathUnescape(value) // The exporter sends no header that it cannot decode.
		if words := strings.Fields(decoded); len(words) > 0 && len(words[len(words)-1]) >= shortestSecret {
			text = strings.ReplaceAll(text, words[len(words)-1], "xxxxx") // the credential, without a scheme such as Bearer
		}
	}
	return text
}

// shortestSecret keeps a header such as a tenant number from being redacted out of status codes and ports.
const shortestSecret = 6
