package cephfs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os/exec"
	"time"
)

const (
	// stallTimeout is how long a transfer waits for its program. It leaves time to list a directory with millions of entries.
	stallTimeout = 15 * time.Minute
	// unmountGrace is the time in which a program whose pipes are closed ends its session.
	unmountGrace = 10 * time.Second
	pipeBuffer   = 64 << 10
)

var (
	errStalled = errors.New("the transfer has stalled")
	errBroken  = errors.New("the program has closed its pipe")
)

// transfer is one run of files.py, which may take as long as it makes progress.
type transfer struct {
	as              storage
	verb, root, dir string
	// killed cleans up after a program that has not ended its session.
	killed func(context.Context)
}

// run returns an error of talk unchanged, unless the program has caused it.
func (t transfer) run(ctx context.Context, talk func(program io.ReadWriter) error) error {
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var stderr bytes.Buffer
	cmd := exec.CommandContext(running, python, "-I", "-c", filesProgram, t.verb, t.as.fileSystem, t.root, t.as.user, t.dir)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = t.as.environment(), &stderr, unmountGrace
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return unavailable(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return unavailable(err)
	}
	cmd.Cancel = func() error { return errors.Join(stdin.Close(), stdout.Close()) }
	if err := cmd.Start(); err != nil {
		return unavailable(err)
	}
	p := &pipes{stdin: stdin, stdout: stdout, stop: stop}
	talkErr := talk(p)
	if talkErr != nil && !p.isBroken {
		stop(talkErr)
	}
	done := p.watch()
	err = cmd.Wait()
	done()
	if cmd.ProcessState != nil && !cmd.ProcessState.Exited() {
		t.killed(context.WithoutCancel(ctx))
	}
	if !p.isBroken && (talkErr != nil || err == nil) {
		return talkErr
	}
	return t.as.failure(python, cmp.Or(context.Cause(running), err, errBroken), &stderr)
}

// pipes stop a program that keeps a read or a write waiting. The time that the other side of the transfer takes does not count.
type pipes struct {
	stdin    io.Writer
	stdout   io.Reader
	stop     context.CancelCauseFunc
	isBroken bool
}

func (p *pipes) watch() (done func()) {
	waiting, cancel := context.WithTimeout(context.Background(), stallTimeout)
	disarm := context.AfterFunc(waiting, func() { p.stop(errStalled) })
	return func() {
		disarm()
		cancel()
	}
}

// Read never returns io.EOF, because a tree has its own end.
func (p *pipes) Read(data []byte) (int, error) {
	defer p.watch()()
	return p.result(p.stdout.Read(data))
}

func (p *pipes) Write(data []byte) (int, error) {
	defer p.watch()()
	return p.result(p.stdin.Write(data))
}

func (p *pipes) result(n int, err error) (int, error) {
	if err != nil {
		p.isBroken = true
		return n, errBroken
	}
	return n, nil
}
