package controlplane

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func journal(ctx context.Context, e engine, options ...string) (string, error) {
	options = append(options, "--unit="+e.unit(), "--quiet")
	output, err := exec.CommandContext(ctx, "journalctl", options...).Output()
	return string(output), err
}

func (r *role) readLog(ctx context.Context, _ *spec) error {
	text, err := journal(ctx, etcd, "--unit="+apiServer.unit(), "--unit="+controllerManager.unit(), "--unit="+scheduler.unit(),
		fmt.Sprint("--lines=", protocol.MaxLogLines), "--output=short-iso", "--utc", "--no-hostname")
	r.update(func(st *state) { st.log = strings.FieldsFunc(text, func(c rune) bool { return c == '\n' }) })
	return err
}

func (r *role) diagnose(ctx context.Context, _ *spec) error {
	h := r.current().health
	if h.err == nil {
		return nil
	}
	text, _ := journal(ctx, h.failing, "--since=-1min", "--lines=1000", "--output=cat") // The probe's error will do without it.
	return fault(strings.ReplaceAll(string(h.failing), "-", "_"), "%s is not working: %s", h.failing, cause(h.err, text))
}

var (
	failedCheck = regexp.MustCompile(`\[-\](\S+ failed)`)
	lastWords   = regexp.MustCompile(`(?m)(?:^Error: |^panic: |^F\d{4} .*?\] |"command failed" err=|"level":"(?:fatal|panic)".*?"msg":)(.*)`)
	lastError   = regexp.MustCompile(`(?m)^E\d{4} .*?\] (.*)\n(?:[IW].*\n)*.*Main process exited, code=exited`)
	exit        = regexp.MustCompile(`(Failed with result .*)\.`)
)

// cause prefers the engine's own words to those of systemd, and both to the error of a probe.
func cause(probe error, journal string) string {
	if match := failedCheck.FindStringSubmatch(probe.Error()); match != nil {
		return "the health check " + match[1]
	}
	for _, pattern := range []*regexp.Regexp{lastWords, lastError, exit} {
		if matches := pattern.FindAllStringSubmatch(journal, -1); matches != nil {
			words, _, _ := strings.Cut(matches[len(matches)-1][1], `,"stacktrace"`)
			return words
		}
	}
	if errors.Is(probe, context.DeadlineExceeded) {
		return "it does not answer"
	}
	return probe.Error()
}
