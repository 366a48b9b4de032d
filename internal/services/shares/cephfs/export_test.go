package cephfs

import (
	"context"

	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// KillDuringIsEmpty has the program of IsEmpty killed once the MDS has let it cache the directory.
func KillDuringIsEmpty(ctx context.Context, s filestore.Storage, volume string) error {
	_, err := s.(storage).ask(ctx, volume, printIsEmpty+"signal.raise_signal(signal.SIGKILL)")
	return err
}
