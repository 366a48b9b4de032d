//go:build linux

package system

import (
	"context"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/netns"
)

// Dial is an agent.Dial.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return netns.Dial(ctx, agent.Namespace, network, address)
}

func ensureNamespace(ctx context.Context) error {
	var mounted unix.Statfs_t
	if unix.Statfs(agent.Namespace, &mounted) == nil && mounted.Type == unix.NSFS_MAGIC {
		return nil
	}
	_ = os.Remove(agent.Namespace) // An interrupted attempt leaves a plain file.
	return run(ctx, "", "ip", "netns", "add", filepath.Base(agent.Namespace))
}

func inNamespace(f func() error) error { return netns.Do(agent.Namespace, f) }
