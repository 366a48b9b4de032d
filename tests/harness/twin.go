package harness

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Twin starts one more process of a node that runs, with its name and store but
// addresses and a folder of its own. It returns what that said, and whether it
// ended with an error: otherwise it served, or did neither within the bound.
func (p *ControlPlane) Twin(node int, bound time.Duration) (said string, refused bool) {
	p.T.Helper()
	first := p.Nodes[node]
	ports, err := freePorts(p.T, 3)
	if err != nil {
		p.T.Fatal(err)
	}
	ready := filepath.Join(p.Dir, "twin.ready")
	// A flag given twice counts as given last.
	args := append(slices.Clone(first.args), "--data", filepath.Join(p.Dir, "twin"), "--ready-file", ready,
		"--listen", ports[0], "--admin-listen", ports[1], "--peer.listen", ports[2])
	return twin(p.T, first.env, args, ready, bound)
}

// Twin starts one more hcpd on the same data folder, see ControlPlane.Twin.
func (w *World) Twin(bound time.Duration) (said string, refused bool) {
	w.T.Helper()
	ready := filepath.Join(w.Dir, "twin.ready")
	return twin(w.T, nil, []string{"--data", filepath.Join(w.Dir, "data"), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--ready-file", ready}, ready, bound)
}

func twin(t testing.TB, env, args []string, ready string, bound time.Duration) (said string, refused bool) {
	t.Helper()
	p, err := spawn(env, "hcpd", args...)
	if err != nil {
		t.Fatal(err)
	}
	defer p.kill()
	why := Poll(bound, func() string {
		if _, err := os.Stat(ready); err == nil || p.hasEnded() {
			return ""
		}
		return "it neither serves nor ends"
	})
	refused = why == "" && p.hasEnded() && !p.cmd.ProcessState.Success()
	return p.output.String() + why, refused
}
