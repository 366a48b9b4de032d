package wsman_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest/internal/wsman"
	"github.com/lotuscloud/hcp/drivers/hyperv/internal/winrs"
)

// masterzen/winrm's NTLM client fails under concurrency, because its handshake changes connections.
func TestConcurrentCallsShareFourShellsAndCloseDeletesThem(t *testing.T) {
	eachScheme(t, func(t *testing.T, auth string) {
		h := startHost(t, wsman.Config{})
		c := h.connect(t, winrs.Config{Credentials: h.credentials(t, map[string]string{"auth": auth})})
		var wg sync.WaitGroup
		for i := range 64 {
			wg.Go(func() {
				if err := echo(t.Context(), c, i%2 == 0, strings.Repeat("é", i)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		c.Close()
		if s := h.Stats(); s.Shells != 0 || s.ShellsCreated > 4 || s.Connections > 4 || s.FailedLogins != 0 {
			t.Errorf("stats = %+v", s)
		}
		wantFailure(t, echo(t.Context(), c, false, ""), winrs.Unreachable, false)
	})
}

// On a busy node, net/http closed the connection after the challenge, and the host counted as unreachable.
func TestAnNTLMHandshakeThatIsCutIsRepeatedWithoutAFailedLogin(t *testing.T) {
	for cuts, succeeds := range map[int]bool{2: true, 100: false} {
		h, c := start(t, wsman.Config{CutHandshakes: cuts})
		if err := echo(t.Context(), c, true, "text"); !succeeds {
			wantFailure(t, err, winrs.Unreachable, false)
		} else if err != nil {
			t.Error(err)
		}
		if s := h.Stats(); s.FailedLogins != 0 {
			t.Errorf("after %d cuts, the stats are %+v", cuts, s)
		}
	}
}

// WinRb 41: a script of more than 3,000 characters exceeded the limit of the command line.
func TestLargeScriptsParametersAndResults(t *testing.T) {
	_, c := start(t, wsman.Config{})
	if err := c.Run(t.Context(), winrs.Call{Script: strings.Repeat("# comment\n", 20_000)}, nil); err != nil {
		t.Fatal(err)
	}
	if err := echo(t.Context(), c, true, strings.Repeat("0123456789abcdef", 8<<20/16)); err != nil {
		t.Fatal(err)
	}
}

// WinRb 125: text outside ASCII was garbled by the host's code page.
func TestOutputSplitAtEveryByte(t *testing.T) {
	_, c := start(t, wsman.Config{Limits: wsman.Limits{OutputChunk: 1}})
	mustEcho(t, c, true)
}

// forklift put the password into script text, where the process list and the event log show it.
func TestSecretsTravelOnlyOnStdin(t *testing.T) {
	const secret = "guest-password"
	h := &host{}
	var commandLine []string
	endpoint := startHost(t, wsman.Config{Capture: true, Run: func(ctx context.Context, p wsman.Process) int {
		commandLine = append([]string{p.Command}, p.Args...)
		return h.run(ctx, p)
	}})
	if err := echo(t.Context(), endpoint.connect(t, winrs.Config{}), true, secret); err != nil {
		t.Fatal(err)
	}
	if command, args := winrs.CommandLine(); !slices.Equal(commandLine, append([]string{command}, args...)) {
		t.Errorf("the command line is not the constant one: %q", commandLine)
	}
	var traffic strings.Builder
	for _, r := range endpoint.Requests() {
		_ = r.Header.Write(&traffic)
		traffic.WriteString(r.Body)
	}
	for _, text := range []string{secret, password, "Basic "} {
		if strings.Contains(traffic.String(), text) {
			t.Errorf("the traffic contains %q", text)
		}
	}
	for _, text := range []string{`"WINRS_CONSOLEMODE_STDIN">FALSE<`, "<rsp:IdleTimeOut>"} {
		if !strings.Contains(traffic.String(), text) {
			t.Errorf("the traffic lacks %s", text)
		}
	}
}

func TestScriptOutlastsTheOperationTimeout(t *testing.T) {
	h, c := start(t, wsman.Config{Limits: wsman.Limits{OperationTimeout: time.Millisecond}})
	done := h.block(t.Context(), t, c, true)
	before := h.Stats().Requests
	eventually(t, "Receive has timed out repeatedly", func() bool { return h.Stats().Requests > before+3 })
	close(h.unblock)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// masterzen/winrm 129: over the quota, a command succeeded without any effect.
func TestFaultsBeforeTheScriptAreTyped(t *testing.T) {
	for name, tc := range map[string]struct {
		limits wsman.Limits
		kind   winrs.Kind
	}{
		"shell quota":     {wsman.Limits{Shells: -1}, winrs.Throttled},
		"operation quota": {wsman.Limits{Operations: -1}, winrs.Throttled},
		"no right":        {wsman.Limits{DenyShells: true}, winrs.Forbidden},
		"small envelope":  {wsman.Limits{EnvelopeSize: 32 << 10}, winrs.Protocol},
	} {
		t.Run(name, func(t *testing.T) {
			h, c := start(t, wsman.Config{Limits: tc.limits})
			wantFailure(t, echo(t.Context(), c, true, strings.Repeat("x", 64<<10)), tc.kind, false)
			eventually(t, "no shell is left", func() bool { return h.Stats().Shells == 0 })
			if h.runs.Load() != 0 {
				t.Error("the script ran")
			}
			h.SetLimits(wsman.Limits{})
			mustEcho(t, c, true)
		})
	}
}

// ansible 27556 and 69595: the failure of a Send hid why PowerShell had exited.
func TestProcessThatCannotStartReportsItsOutput(t *testing.T) {
	_, c := start(t, wsman.Config{Run: func(_ context.Context, p wsman.Process) int {
		_, _ = p.Stderr.Write([]byte("This program is blocked by group policy."))
		return 1
	}})
	err := echo(t.Context(), c, true, "")
	if wantFailure(t, err, winrs.Protocol, false); !strings.Contains(err.Error(), "blocked by group policy") {
		t.Errorf("the error lacks the process's stderr: %v", err)
	}
}

func TestInterruptedChangeIsSentAndNotRepeated(t *testing.T) {
	for script, kind := range map[string]winrs.Kind{
		"cut": winrs.Unreachable, "crash": winrs.Unreachable, "garble": winrs.Protocol, "other ID": winrs.Protocol,
	} {
		t.Run(script, func(t *testing.T) {
			h, c := start(t, wsman.Config{})
			mustEcho(t, c, false)
			err := c.Run(t.Context(), winrs.Call{Script: script, Mutates: true}, nil)
			wantFailure(t, err, kind, true)
			if script == "crash" && !strings.Contains(err.Error(), "out of memory") {
				t.Errorf("the error lacks the process's stderr: %v", err)
			}
			eventually(t, "no shell is left", func() bool { return h.Stats().Shells == 0 })
			if runs := h.runs.Load(); runs != 2 {
				t.Errorf("%d scripts ran, want 2", runs)
			}
		})
	}
}

func TestLostResponseIsInDoubtOnlyAfterTheConfirmation(t *testing.T) {
	h, c := start(t, wsman.Config{})
	h.LoseResponse("Send", 1)
	wantFailure(t, echo(t.Context(), c, true, ""), winrs.Unreachable, false)
	if h.runs.Load() != 0 {
		t.Error("the script ran without a confirmation")
	}
	h.LoseResponse("Send", 2)
	wantFailure(t, echo(t.Context(), c, true, ""), winrs.Unreachable, true)
}

func TestRefusedPermitKeepsTheScriptFromRunning(t *testing.T) {
	h, c := start(t, wsman.Config{})
	refusal := errors.New("the lease has expired")
	ctx := drivers.WithPermit(t.Context(), func() error { return refusal })
	if err := echo(ctx, c, false, "a read needs no permit"); err != nil {
		t.Fatal(err)
	}
	if err := echo(ctx, c, true, ""); err != refusal {
		t.Fatalf("error = %v, want the refusal unchanged", err)
	}
	mustEcho(t, c, true)
	if runs := h.runs.Load(); runs != 2 {
		t.Errorf("%d scripts ran, want 2", runs)
	}
}

func TestResultOfTheWrongTypeIsAProtocolError(t *testing.T) {
	_, c := start(t, wsman.Config{})
	wantFailure(t, c.Run(t.Context(), winrs.Call{Params: map[string]int{"text": 1}}, &echoed{}), winrs.Protocol, true)
}
