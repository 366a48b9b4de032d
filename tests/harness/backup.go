package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Backup runs `hcpd backup VERB FILE` on the store of the control plane, with the release of the first node.
func (p *ControlPlane) Backup(verb, file string, more ...string) (said string, err error) {
	dir, err := Bin()
	if err != nil {
		return "", err
	}
	args := []string{"backup", verb, file, "--data", p.Nodes[0].dir}
	if !p.opt.Embedded {
		args = append(args, "--store", p.store, "--key-file", filepath.Join(p.Dir, "hcp.key"))
	}
	program := "hcpd"
	if n := p.Nodes[0]; n.program == n.old {
		program = n.old
	}
	cmd := exec.Command(filepath.Join(dir, program), append(args, more...)...)
	cmd.Env = CleanEnv()
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("hcpd backup %s: %w\n%s", verb, err, out)
	}
	return string(out), err
}

// newDatabase makes an empty database the store.
func (p *ControlPlane) newDatabase() {
	p.T.Helper()
	var err error
	if p.store, err = p.Postgres.Database(); err != nil {
		p.T.Fatal(err)
	}
	if p.pooler != nil {
		p.store = p.pooler.URL(p.store)
	}
}

// MoveStore gives the nodes, none of which may run, another place for their store, where
// nothing is yet. The key and the revocation journal go with them.
func (p *ControlPlane) MoveStore() {
	p.T.Helper()
	if !p.opt.Embedded {
		p.newDatabase()
		for _, n := range p.Nodes {
			n.args = append(n.args, "--store", p.store) // a flag given twice counts as given last
		}
		return
	}
	n := p.Nodes[0]
	key, err := os.ReadFile(filepath.Join(n.dir, "hcp.key"))
	if err != nil {
		p.T.Fatal(err)
	}
	journal := filepath.Join(n.dir, "revocations")
	n.dir += "-new"
	n.args = append(n.args, "--data", n.dir)
	if err := os.Mkdir(n.dir, 0o700); err != nil {
		p.T.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(n.dir, "hcp.key"), key, 0o600); err != nil {
		p.T.Fatal(err)
	}
	err = os.CopyFS(filepath.Join(n.dir, "revocations"), os.DirFS(journal))
	if err != nil && !errors.Is(err, os.ErrNotExist) { // An earlier release has none.
		p.T.Fatal(err)
	}
}

// LoseJournal deletes the revocation journal of the nodes, none of which may run.
func (p *ControlPlane) LoseJournal() {
	p.T.Helper()
	for _, n := range p.Nodes {
		if err := os.RemoveAll(filepath.Join(n.dir, "revocations")); err != nil {
			p.T.Fatal(err)
		}
	}
}

// Reinstall kills hcpd, deletes its data directory but for the simulated backup target, and starts a new installation.
func (w *World) Reinstall() {
	w.T.Helper()
	w.Kill()
	files, err := filepath.Glob(filepath.Join(w.Dir, "data", "*"))
	for _, file := range files {
		if filepath.Base(file) != "sim-backups" {
			err = errors.Join(err, os.RemoveAll(file))
		}
	}
	if err != nil {
		w.T.Fatal(err)
	}
	w.ForgetCalls()
	w.Restart()
}

// ForgetCalls keeps the sums from looking for the calls so far, which a new or restored audit log lacks.
func (w *World) ForgetCalls() {
	w.calls.mu.Lock()
	defer w.calls.mu.Unlock()
	w.calls.all = nil
}
