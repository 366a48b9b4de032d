//go:build linux

package guest

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// The unit in ../image knows these too.
const (
	unit      = "hcp-ganesha"
	configDir = "/run/hcp-share"
)

// ganeshaConfig is the same on both members and on their successors, so that file handles and locks stay valid. The node ID
// makes the MDS end the session of the gateway before, which fences it. The grace period begins before the mount, so it
// outlasts giveUpAfter by a lease. The connections leave room for the probe beside maxClients.
const ganeshaConfig = `NFS_CORE_PARAM {
	Protocols = 4;
	Bind_addr = 127.0.0.1;
	Enable_UDP = false;
	Enable_NLM = false;
	Enable_RQUOTA = false;
	Clustered = true;
	RPC_Max_Connections = 2048;
}
NFS_KRB5 { Active_krb5 = false; }
NFSv4 {
	Minor_Versions = 0, 1;
	RecoveryBackend = rados_ng;
	Lease_Lifetime = 30;
	Grace_Period = 90;
	Delegations = false;
	Only_Numeric_Owners = true;
	Server_Scope = "%[1]s";
	Server_Owner = "%[1]s";
}
MDCACHE { Dir_Chunk = 0; }
RADOS_KV {
	UserId = "%[2]s";
	Pool = "%[3]s";
	Namespace = "%[4]s";
	NodeId = "%[1]s";
}
EXPORT {
	Export_Id = 1;
	Path = "%[5]s";
	Pseudo = "/` + nfs.Export + `";
	Protocols = 4;
	Transports = TCP;
	SecType = sys;
	Access_Type = None;
	Anonymous_Uid = 65534;
	Anonymous_Gid = 65534;
	Attr_Expiration_Time = 0;
	FSAL { Name = CEPH; User_Id = "%[2]s"; Filesystem = "%[6]s"; }
%[7]s}
`

// cephConfig turns the write cache off. libcephfs discards that on a full pool or when it is fenced, and Ganesha then still
// answers a COMMIT with success.
const cephConfig = `[client]
mon host = %s
key = %s
keyring = /dev/null
log file =
admin socket =
client oc = false
`

// sourceOf returns the address from which the relay connects for a client. Ganesha's rules name only these, so a change of
// the share's rules never restarts it.
func sourceOf(a nfs.Access) netip.Addr {
	host := byte(1)
	if a.IsReadOnly {
		host += 2
	}
	if a.SquashesRoot {
		host++
	}
	return netip.AddrFrom4([4]byte{127, 0, 1, host})
}

// configFiles returns the contents by name. The backing must have passed its check.
func configFiles(group string, b nfs.Backing) map[string]string {
	clients := ""
	for accessType, isReadOnly := range map[string]bool{"RW": false, "RO": true} {
		for squash, squashesRoot := range map[string]bool{"No_Root_Squash": false, "Root_Squash": true} {
			from := sourceOf(nfs.Access{IsReadOnly: isReadOnly, SquashesRoot: squashesRoot})
			clients += fmt.Sprintf("\tCLIENT { Clients = %s; Protocols = 4; Access_Type = %s; Squash = %s; }\n", from, accessType, squash)
		}
	}
	return map[string]string{
		"ganesha.conf": fmt.Sprintf(ganeshaConfig, group, b.User, b.Pool, b.Namespace, b.Path, b.FileSystem, clients),
		"ceph.conf":    fmt.Sprintf(cephConfig, b.Monitors, b.Key),
	}
}

// ganesha is the server of a real gateway.
type ganesha struct{}

func (ganesha) start(ctx context.Context, group string, b nfs.Backing) error {
	if err := os.MkdirAll(configDir, 0o700); err != nil {
		return err
	}
	for name, content := range configFiles(group, b) {
		if err := atomicfile.WriteFile(filepath.Join(configDir, name), []byte(content), atomicfile.AnyMode); err != nil {
			return err
		}
	}
	return systemctl(ctx, "restart")
}

func (ganesha) stop(ctx context.Context) error { return systemctl(ctx, "stop") }

func systemctl(ctx context.Context, verb string) error {
	if output, err := exec.CommandContext(ctx, "systemctl", verb, unit).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s %s: %w: %s", verb, unit, err, bytes.TrimSpace(output))
	}
	return nil
}

func (ganesha) dial(ctx context.Context, a nfs.Access) (net.Conn, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: sourceOf(a).AsSlice()}}
	return dialer.DialContext(ctx, "tcp4", fmt.Sprint("127.0.0.1:", nfs.Port))
}
