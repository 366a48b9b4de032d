//go:build linux

package guest

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os/exec"
	"time"

	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

//go:embed ledger.py
var keepLedger string

// swapTimeout leaves time for a write and a read that both time out in ledger.py.
const swapTimeout = 25 * time.Second

// radosLedger uses Ceph's Python bindings, because the agent has no C libraries. One process serves many calls, so that
// they cost the monitors no login.
type radosLedger struct {
	cmd      *exec.Cmd
	requests *json.Encoder
	replies  *json.Decoder
}

func (r *radosLedger) connect(b nfs.Backing) error {
	cmd := exec.Command("/usr/bin/python3", "-I", "-c", keepLedger, nfs.LeaseObject)
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := cmp.Or(inErr, outErr); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r.cmd, r.requests, r.replies = cmd, json.NewEncoder(stdin), json.NewDecoder(stdout)
	return r.requests.Encode(b)
}

func (r *radosLedger) swap(ctx context.Context, b nfs.Backing, next *claim) (got claim, err error) {
	defer func() {
		if err != nil {
			r.disconnect()
		}
	}()
	if r.cmd == nil {
		if err := r.connect(b); err != nil {
			return got, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, swapTimeout)
	defer cancel()
	process := r.cmd.Process
	defer context.AfterFunc(ctx, func() { _ = process.Kill() })()
	if err := cmp.Or(r.requests.Encode(next), r.replies.Decode(&got)); err != nil {
		return got, fmt.Errorf("the RADOS client has ended: %w", cmp.Or(ctx.Err(), err))
	}
	return got, nil
}

func (r *radosLedger) disconnect() {
	if r.cmd != nil {
		_ = r.cmd.Process.Kill() // It has no session that Ceph would wait for.
		_ = r.cmd.Wait()
		r.cmd = nil
	}
}
