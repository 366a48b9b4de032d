package main

import (
	"io"
	"log/slog"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// logger writes JSON, or text where a person looks on; each line has the ids of the
// request or job that it is about.
func logger(cfg config.Config, w io.Writer) *slog.Logger {
	var level slog.Level
	if level.UnmarshalText([]byte(cfg.LogLevel)) != nil {
		level = slog.LevelInfo
	}
	options := &slog.HandlerOptions{Level: level}
	var format slog.Handler = slog.NewJSONHandler(w, options)
	if cfg.LogFormat == "text" || cfg.LogFormat == "auto" && isTerminal(w) {
		format = slog.NewTextHandler(w, options)
	}
	return slog.New(faultlog.Handler(correlate.Handler(format), clock.Real().Mono))
}
