// Package faultlog logs the failures of periodic tasks as faults with a start and an end,
// instead of once for each attempt.
package faultlog

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"
)

const (
	// remindEvery is the interval at which a lasting fault is logged again.
	remindEvery = 5 * time.Minute
	// forgetAfter ends a fault whose task no longer runs, such as the scan of a deleted cluster.
	forgetAfter = time.Hour
)

// Warn reports the result of one attempt of a periodic task; err is nil for a success. The task
// is identified by the message, args and the logger's attributes, so args must not vary between
// attempts. A logger that does not use Handler logs every failure.
func Warn(log *slog.Logger, err error, message string, args ...any) {
	report(log, slog.LevelWarn, err, message, args)
}

// Error is Warn at the error level.
func Error(log *slog.Logger, err error, message string, args ...any) {
	report(log, slog.LevelError, err, message, args)
}

func report(log *slog.Logger, level slog.Level, err error, message string, args []any) {
	var history []any
	isDue := err != nil
	if h, ok := log.Handler().(handler); ok {
		history, isDue = h.faults.record(func() string { return fmt.Sprint(h.scope, message, args) }, err != nil)
	}
	switch {
	case !isDue:
	case err != nil:
		log.With(args...).Log(context.Background(), level, message, append([]any{"err", err}, history...)...)
	default:
		log.With(args...).Info("recovered", append([]any{"from", message}, history...)...)
	}
}

// Handler makes a logger track faults. It must be the outermost handler. mono is a monotonic clock.
func Handler(next slog.Handler, mono func() time.Duration) slog.Handler {
	return handler{Handler: next, faults: &faults{mono: mono, open: map[string]*fault{}}}
}

type handler struct {
	slog.Handler
	faults *faults
	scope  string // the logger's attributes and groups
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.faults, h.scope + fmt.Sprint(attrs)}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.faults, h.scope + name + "."}
}

type faults struct {
	mono func() time.Duration
	mu   sync.Mutex
	open map[string]*fault
}

type fault struct {
	began, logged, seen time.Duration
	failures            int
}

// record notes an attempt, and returns whether to log it and with which attributes.
func (f *faults) record(task func() string, hasFailed bool) (history []any, isDue bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !hasFailed && len(f.open) == 0 {
		return nil, false
	}
	key, now := task(), f.mono()
	maps.DeleteFunc(f.open, func(_ string, old *fault) bool { return now-old.seen > forgetAfter })
	open := f.open[key]
	switch {
	case open == nil && hasFailed:
		f.open[key] = &fault{began: now, logged: now, seen: now, failures: 1}
		return nil, true
	case open == nil:
		return nil, false
	case hasFailed:
		open.failures++
		if open.seen = now; now-open.logged < remindEvery {
			return nil, false
		}
		open.logged = now
	default:
		delete(f.open, key)
	}
	return []any{"failures", open.failures, "lasted", (now - open.began).Round(time.Second).String()}, true
}
