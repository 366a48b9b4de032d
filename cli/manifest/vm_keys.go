package manifest

import (
	"slices"
	"strconv"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/sshkey"
)

func isStoredKey(entry string) bool {
	return !sshkey.LooksLikeKey(entry) && (hcp.LooksLikeLRN(entry) || hcp.CheckName(entry) == nil)
}

// storedKeys returns the entries of ssh_keys that are references.
func (v *VM) storedKeys() []string {
	return slices.DeleteFunc(slices.Clone(v.SSHKeys), func(entry string) bool { return !isStoredKey(entry) })
}

// readSSHKeys replaces the other entries with the keys in them, so that no private key reaches the server.
func (v *VM) readSSHKeys() (faults []fault) {
	var all []string
	for i, entry := range v.SSHKeys {
		if isStoredKey(entry) {
			all = append(all, norm.NFC.String(entry))
			continue
		}
		keys, err := sshkey.Parse([]byte(entry))
		if err != nil {
			faults = append(faults, fault{path: []string{"spec", "ssh_keys", strconv.Itoa(i)}, text: err.Error()})
		}
		all = append(all, keys...)
	}
	v.SSHKeys = all
	return faults
}
