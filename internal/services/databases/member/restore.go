package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// startRestore creates DataDir in the background.
func (r *role) startRestore(ctx context.Context, s *Spec) error {
	name := "restore " + Digest(fmt.Sprint(s.Restore)) // A rejection holds only for the same restore.
	err := r.chores.Run(ctx, name, 15*time.Second, func(ctx context.Context) error { return r.restore(ctx, s) })
	if _, isFinal := errors.AsType[agent.Rejection](err); isFinal {
		return err
	}
	if err != nil {
		return agent.Fault{Reason: "initialization_failed", Message: "the data could not be restored yet: " + err.Error()}
	}
	return agent.Fault{Reason: "initializing", Message: "the data is being restored", IsInProgress: true}
}

func (r *role) restore(ctx context.Context, s *Spec) error {
	r.scratchMu.Lock()
	defer r.scratchMu.Unlock()
	source := r.openArchive(s, s.Restore.Repository)
	source.Source = spaceBound{r.Engine}
	r.update(func(st *state) { st.restoring = source })
	defer r.update(func(st *state) { st.restoring = nil })
	err := source.Restore(ctx, scratchDir, s.Restore.Time)
	if err != nil && !errors.Is(err, archive.ErrUnsound) {
		return cmp.Or(os.RemoveAll(scratchDir), err)
	}
	var damage string
	if err != nil {
		damage = err.Error()
	}
	if err := r.noteDamage(damage); err != nil {
		return err
	}
	syscall.Sync()
	return os.Rename(scratchDir, DataDir)
}

// noteDamage keeps what a restore has found on the volume, so that it outlasts the agent. An empty text clears it.
func (r *role) noteDamage(damage string) error {
	r.update(func(st *state) { st.damage = damage })
	if damage == "" {
		return os.RemoveAll(damageFile)
	}
	return r.Account.WriteFile(damageFile, damage)
}

// spaceBound rejects a recovery that fills the volume, which one from an older backup would do too.
type spaceBound struct{ archive.Source }

func (s spaceBound) Recover(ctx context.Context, dir string, snapshot io.Reader, log iter.Seq[io.Reader], until time.Time) error {
	err := s.Source.Recover(ctx, dir, snapshot, log, until)
	if err != nil && strings.Contains(strings.ToLower(err.Error()+OutputOf(err)), "no space left on device") {
		return agent.Rejection("the restored data does not fit on the volume; restore with more storage")
	}
	return err
}
