package admission

import (
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/sshkey"
)

// maxSSHKeys is also the maxItems of CreateVM.SSHKeys, which counts entries rather than keys.
const maxSSHKeys = 32

// sshKeys returns the keys in the entries of a request.
func sshKeys(entries []string) (all []string, err error) {
	for i, entry := range entries {
		keys, err := sshkey.Parse([]byte(entry))
		if err != nil {
			return nil, hcp.InvalidField("/ssh_keys", "invalid_ssh_key", fmt.Sprintf("entry %d of ssh_keys: %v", i+1, err))
		}
		all = append(all, keys...)
	}
	if len(all) > maxSSHKeys {
		return nil, hcp.InvalidField("/ssh_keys", "invalid_ssh_key", fmt.Sprintf("there are %d SSH keys; the maximum is %d", len(all), maxSSHKeys))
	}
	return all, nil
}
