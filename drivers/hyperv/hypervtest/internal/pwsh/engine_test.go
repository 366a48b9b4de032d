package pwsh

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func engine(t testing.TB) *Engine {
	t.Helper()
	Find(t)
	e, err := Shared()
	if err != nil {
		t.Fatal(err)
	}
	return e
}

const strict = "Set-StrictMode -Version 3.0; $ErrorActionPreference = 'Stop'\n"

// output runs a script in strict mode and returns its lines, joined by spaces. The script must succeed.
func output(t testing.TB, c Command, script string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	c.Args, c.Stdout, c.Stderr = Args(strict+script), &stdout, &stderr
	if c.Version == "" {
		c.Version = "2022"
	}
	if code := engine(t).Run(t.Context(), c); code != 0 || stderr.Len() > 0 {
		t.Errorf("%s\nexited with %d: %s", script, code, &stderr)
	}
	return strings.TrimSpace(strings.ReplaceAll(stdout.String(), "\r\n", " "))
}

// errorID wraps a script so that it prints the ID of the error that it throws.
func errorID(script string) string {
	return "try { " + script + " } catch { $_.FullyQualifiedErrorId }"
}

func TestConcurrentCommandsHaveTheirOwnConsole(t *testing.T) {
	e := engine(t)
	const script = `while ($null -ne ($line = [Console]::In.ReadLine())) { [System.Console]::Out.WriteLine($env:NAME + $line) }; exit 7`
	var running sync.WaitGroup
	var inputs []*io.PipeWriter
	var outputs []*bufio.Reader
	for i := range 12 {
		stdin, input := io.Pipe()
		out, stdout := io.Pipe()
		inputs, outputs = append(inputs, input), append(outputs, bufio.NewReader(out))
		c := Command{Version: "2019", Env: map[string]string{"Name": fmt.Sprint(i)}, Args: Args(script), Stdin: stdin, Stdout: stdout, Stderr: t.Output()}
		running.Go(func() {
			if code := e.Run(t.Context(), c); code != 7 {
				t.Errorf("command %d exited with %d, want 7", i, code)
			}
			_, _ = stdout.Close(), stdin.Close()
		})
	}
	for _, line := range []string{"short", strings.Repeat("x", 2<<20)} {
		for i := len(inputs) - 1; i >= 0; i-- {
			_, _ = fmt.Fprintln(inputs[i], line)
			if got, _ := outputs[i].ReadString('\n'); got != fmt.Sprint(i, line, "\r\n") {
				t.Errorf("command %d wrote %.400q", i, got)
			}
		}
	}
	for _, input := range inputs {
		_ = input.Close()
	}
	running.Wait()
}

func TestExitCodesAndErrorOutput(t *testing.T) {
	for script, want := range map[string]struct {
		code   int
		stderr string
	}{
		"1":                            {0, ""},
		"& { exit 90 }":                {90, ""},
		"throw 'a<b'":                  {1, `<S S="Error">a&lt;b`},
		"if (":                         {1, "#< CLIXML"},
		"Write-Error -Message oops; 1": {0, "oops"},
	} {
		var stderr strings.Builder
		code := engine(t).Run(t.Context(), Command{Version: "2022", Args: Args(script), Stderr: &stderr})
		if code != want.code || !strings.Contains(stderr.String(), want.stderr) {
			t.Errorf("%s: got %d and %q, want %v", script, code, &stderr, want)
		}
	}
}

func TestAKilledScriptHasNoFurtherEffect(t *testing.T) {
	const script = `try { Get-VM } catch { 'caught'; Get-VMHost } finally { [Console]::Out.WriteLine('finally'); Get-VMHost }; Get-VMHost`
	for name, kill := range map[string]func(context.CancelFunc) error{
		"cancelled":    func(cancel context.CancelFunc) error { cancel(); return nil },
		"invoke error": func(context.CancelFunc) error { return errors.New("the host lost power") },
	} {
		ctx, cancel := context.WithCancel(t.Context())
		var out strings.Builder
		calls := 0
		code := engine(t).Run(ctx, Command{Version: "2022", Args: Args(script), Stdout: &out, Stderr: &out,
			Invoke: func(Call) ([]Object, error) { calls++; return nil, kill(cancel) }})
		cancel()
		if code != Killed || calls != 1 || out.Len() > 0 {
			t.Errorf("%s: exit code %d after %d calls, with the output %q", name, code, calls, &out)
		}
	}
}

// cancelOnRead cancels a command when its script waits for input.
type cancelOnRead struct {
	io.Reader
	cancel func()
}

func (r cancelOnRead) Read(p []byte) (int, error) { r.cancel(); return r.Reader.Read(p) }

func TestCancellingEndsAScriptThatWaitsForInput(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stdin, _ := io.Pipe()
	defer func() { _ = stdin.Close() }()
	c := Command{Version: "2022", Args: Args("[Console]::In.ReadLine()"), Stdin: cancelOnRead{stdin, cancel}}
	if code := engine(t).Run(ctx, c); code != Killed {
		t.Errorf("the exit code is %d", code)
	}
}

// The mutex shows whether the script is still running.
func TestCancellingStopsABusyScriptAndReleasesItsMutex(t *testing.T) {
	const open = `$isNew = $false; $mutex = [System.Threading.Mutex]::new($false, 'Global\a', [ref]$isNew); $isNew`
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, machine := engine(t), t.TempDir()
	out, stdout := io.Pipe()
	go func() {
		e.Run(ctx, Command{Version: "2022", Machine: machine, Args: Args(open + "; while ($true) { Start-Sleep -Seconds 1 }"), Stdout: stdout})
		_ = stdout.Close()
	}()
	first, _ := bufio.NewReader(out).ReadString('\n')
	same, other := output(t, Command{Machine: machine}, open), output(t, Command{Machine: machine + "2"}, open)
	if first != "True\r\n" || same != "False" || other != "True" {
		t.Fatalf("the mutex is new: at first %q, on the same machine %q, on another machine %q", first, same, other)
	}
	cancel()
	for output(t, Command{Machine: machine}, open) != "True" && !t.Failed() {
		t.Log("the script is still running")
	}
}

func TestUnknownThingsAreReported(t *testing.T) {
	for want, args := range map[string][]string{
		"Get-Nothing":     Args("try { Get-Nothing } catch {}"),
		`Hyper-V\Get-VMs`: Args(`try { Hyper-V\Get-VMs } catch {}`),
		"Join-Path":       Args("Join-Path a b"),
		"uname":           Args("uname"),
		"$env:HOME":       Args("$env:HOME"),
		`the argument "-Command" of powershell.exe`: {"-Command", "1"},
	} {
		var got []string
		engine(t).Run(t.Context(), Command{Version: "2022", Args: args, Unknown: func(s string) { got = append(got, s) }})
		if len(got) != 1 || got[0] != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAModuleCanBeMissing(t *testing.T) {
	c := Command{Missing: []string{"FailoverClusters"}}
	for script, want := range map[string]string{
		`[bool](Get-Command -Name Hyper-V\Get-VM)`:                                             "True",
		`(Get-Command -Name Get-VM -Module Hyper-V).ModuleName`:                                "Hyper-V",
		`[bool](Get-Command -Name FailoverClusters\Get-Cluster -ErrorAction SilentlyContinue)`: "False",
		`[bool](Get-Command -Name Get-Nothing -ErrorAction SilentlyContinue)`:                  "False",
		errorID(`FailoverClusters\Get-Cluster`):                                                "CouldNotAutoLoadModule",
		errorID(`Get-Cluster`):                                                                 "CommandNotFoundException",
	} {
		if got := output(t, c, script); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

// pwsh sees the same end of input when this process dies as it does after Close.
func TestCloseEndsPwshWhileAScriptRuns(t *testing.T) {
	e, err := Start(Find(t))
	if err != nil {
		t.Fatal(err)
	}
	code := e.Run(t.Context(), Command{Version: "2022", Args: Args("Get-VM"),
		Invoke: func(Call) ([]Object, error) { err = e.Close(); return nil, nil }})
	if code != Killed || err != nil {
		t.Errorf("the exit code is %d, and Close returned %v", code, err)
	}
	if _, err := os.Stat(filepath.Dir(e.socket)); err == nil {
		t.Error("the temporary folder still exists")
	}
}

func TestCommandsTellWhyPwshEnded(t *testing.T) {
	e, err := Start(Find(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = e.Close() }()
	e.Run(t.Context(), Command{Version: "2022", Args: Args("[Environment]::FailFast('out of luck')")})
	_ = e.wait()
	var stderr strings.Builder
	code := e.Run(t.Context(), Command{Version: "2022", Args: Args("1"), Stderr: &stderr})
	if got := stderr.String(); code != Killed || !strings.Contains(got, "signal: aborted") || !strings.Contains(got, "out of luck") {
		t.Errorf("got %d and %q", code, got)
	}
}

func BenchmarkCommand(b *testing.B) {
	output(b, Command{}, "1")
	for b.Loop() {
		output(b, Command{}, "1")
	}
}

func BenchmarkCmdlet(b *testing.B) {
	c := Command{Invoke: func(Call) ([]Object, error) { return []Object{testVM()}, nil }}
	output(b, c, fmt.Sprintf(`foreach ($i in 1..%d) { $null = Hyper-V\Get-VM }`, b.N))
}
