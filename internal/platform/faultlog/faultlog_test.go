package faultlog_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

func newLog(now *time.Duration) (*slog.Logger, func() []string) {
	var out strings.Builder
	text := slog.NewTextHandler(&out, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}})
	return slog.New(faultlog.Handler(text, func() time.Duration { return *now })),
		func() []string { return strings.Split(strings.TrimSpace(out.String()), "\n") }
}

// OB20: a task that failed once a second logged a warning once a second.
func TestAFaultIsLoggedAtItsStartAndEndWithReminders(t *testing.T) {
	var now time.Duration
	log, lines := newLog(&now)
	faultlog.Warn(log, nil, "scan failed")
	for ; now < 11*time.Minute; now += time.Second {
		faultlog.Warn(log, errors.New("refused"), "scan failed")
	}
	faultlog.Warn(log, nil, "scan failed")
	faultlog.Warn(log, nil, "scan failed")
	faultlog.Error(log, errors.New("reset"), "scan failed")
	want := []string{
		`level=WARN msg="scan failed" err=refused`,
		`level=WARN msg="scan failed" err=refused failures=301 lasted=5m0s`,
		`level=WARN msg="scan failed" err=refused failures=601 lasted=10m0s`,
		`level=INFO msg=recovered from="scan failed" failures=660 lasted=11m0s`,
		`level=ERROR msg="scan failed" err=reset`,
	}
	if got := lines(); !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestFaultsOfDifferentSubjectsAreSeparate(t *testing.T) {
	var now time.Duration
	log, lines := newLog(&now)
	down := errors.New("down")
	for range 2 {
		faultlog.Warn(log.With("cluster", "a"), down, "scan failed", "host", "1")
		faultlog.Warn(log.With("cluster", "a"), nil, "scan failed", "host", "2")
		faultlog.Warn(log.With("cluster", "b"), down, "scan failed", "host", "1")
	}
	now += 2 * time.Hour // The task stopped running, so its fault is forgotten.
	faultlog.Warn(log.With("cluster", "a"), nil, "scan failed", "host", "1")
	want := []string{`level=WARN msg="scan failed" cluster=a host=1 err=down`, `level=WARN msg="scan failed" cluster=b host=1 err=down`}
	if got := lines(); !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}
