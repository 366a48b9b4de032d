package harness

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Node is one hcpd of a control plane, a process of its own with addresses that
// it keeps over restarts. One goroutine at a time changes it.
type Node struct {
	Name          string
	URL, AdminURL string
	// P is the tenant of project demo, Q the one of project other, Ops the operator, all
	// of whom speak to this node alone.
	P, Q, Ops *Client

	// Host is the machine it runs on, see PlaneOptions.Apart.
	Host *Machine

	program string
	old     string // the program that Downgrade chooses
	dir     string
	args    []string
	env     []string
	ready   string

	mu      sync.Mutex
	process *process
	earlier []*output // of processes that ended
}

// Start starts the process and waits until it serves; more is added to the
// arguments of this start alone.
func (n *Node) Start(more ...string) error {
	if err := n.Begin(more...); err != nil {
		return err
	}
	return n.AwaitServing()
}

// AwaitServing waits until the process that was begun serves.
func (n *Node) AwaitServing() error {
	_, err := n.running().awaitFile(n.ready)
	return err
}

// Begin starts the process and does not wait.
func (n *Node) Begin(more ...string) error {
	if err := os.Remove(n.ready); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	p, err := n.Host.spawn(n.env, n.program, slices.Concat(n.args, more)...)
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		n.earlier = append(n.earlier, n.process.output)
	}
	n.process = p
	return nil
}

func (n *Node) running() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// IsRunning reports whether the process lives, frozen or not.
func (n *Node) IsRunning() bool {
	p := n.running()
	return p != nil && !p.hasEnded()
}

// Kill is kill -9.
func (n *Node) Kill() { n.running().kill() }

// Freeze is SIGSTOP: the process does nothing, its connections stay.
func (n *Node) Freeze() error { return n.signal(syscall.SIGSTOP) }

// SetClock makes the node's clock wrong by d; its steady clock goes on as it did. See
// PlaneOptions.Clocks.
func (n *Node) SetClock(d time.Duration) error {
	file := n.clockFile()
	if err := os.WriteFile(file+".new", []byte(d.String()), 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

func (n *Node) clockFile() string { return n.dir + ".clock" }

// Thaw is SIGCONT: the process goes on as if no time had passed.
func (n *Node) Thaw() error { return n.signal(syscall.SIGCONT) }

func (n *Node) signal(s syscall.Signal) error { return n.running().cmd.Process.Signal(s) }

// Terminate is SIGTERM; it waits for the end and returns how the process ended.
func (n *Node) Terminate(bound time.Duration) error {
	p := n.running()
	if err := n.signal(syscall.SIGTERM); err != nil {
		return err
	}
	limit := time.NewTimer(bound)
	defer limit.Stop()
	select {
	case <-p.ended:
	case <-limit.C:
		return fmt.Errorf("%s did not end within %v of SIGTERM", n.Name, bound)
	}
	if !p.cmd.ProcessState.Success() {
		return fmt.Errorf("%s ended with %s:\n%s", n.Name, p.cmd.ProcessState, p.output.tail(20))
	}
	return nil
}

// outputs is what all processes of this node have said.
func (n *Node) outputs() []*output {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return nil
	}
	return append(slices.Clone(n.earlier), n.process.output)
}

// Said counts the lines with that text in what the node has said, earlier
// processes included.
func (n *Node) Said(text string) (count int) {
	for _, o := range n.outputs() {
		count += strings.Count(o.String(), text)
	}
	return count
}

// Ready asks /readyz; the error says what the node says.
func (n *Node) Ready() error {
	body, status, err := n.admin("/readyz")
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s: %s", n.Name, body)
	}
	return err
}

// Metrics sums each family of the node's metrics by name, and by name with its labels.
func (n *Node) Metrics() (map[string]float64, error) {
	body, _, err := n.admin("/metrics")
	if err != nil {
		return nil, err
	}
	sums := map[string]float64{}
	lines := bufio.NewScanner(strings.NewReader(body))
	for lines.Scan() {
		series, value, ok := strings.Cut(lines.Text(), " ")
		if !ok || strings.HasPrefix(series, "#") {
			continue
		}
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			continue
		}
		sums[series] += v
		if name, _, labelled := strings.Cut(series, "{"); labelled {
			sums[name] += v
		}
	}
	return sums, lines.Err()
}

func (n *Node) admin(path string) (body string, status int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, n.AdminURL+path, nil)
	if err != nil {
		return "", 0, err
	}
	res, err := n.P.http.Do(req)
	if err != nil {
		return "", 0, err
	}
	defer res.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(res.Body, 16<<20))
	return string(raw), res.StatusCode, err
}
