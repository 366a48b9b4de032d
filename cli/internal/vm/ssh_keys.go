package vm

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/sshkey"
)

// readSSHKeys reads the values of --ssh-key, each of which is a key, a file of keys, or a stored key,
// which the server resolves.
func readSSHKeys(a *command.App, values []string) ([]string, error) {
	var all []string
	for i, v := range values {
		if meansStoredKey(a, v) {
			all = append(all, v)
			continue
		}
		text, source := []byte(v), fmt.Sprintf("value %d of --ssh-key", i+1)
		if !sshkey.LooksLikeKey(v) {
			var err error
			switch text, err = a.ReadFile(a.ExpandHome(v)); {
			case errors.Is(err, fs.ErrNotExist):
				return nil, failure.Usage("unreadable", "--ssh-key is neither a public key nor an existing file: %s", display.Shorten(v, 60))
			case err != nil:
				return nil, failure.Usage("unreadable", "cannot read the key file: %v", err)
			}
			source = v
		}
		keys, err := sshkey.Parse(text)
		switch {
		case errors.Is(err, sshkey.ErrPrivate):
			return nil, command.PrivateKeyRefusal(source)
		case errors.Is(err, sshkey.ErrNoKey):
			return nil, failure.Usage("no_key", "there is no key in %s", source)
		case err != nil:
			return nil, failure.Usage("invalid_ssh_key", "invalid SSH key in %s: %v", source, err)
		}
		all = append(all, keys...)
	}
	return all, nil
}

// meansStoredKey reports whether a value of --ssh-key is the name, ID or LRN of a stored key.
func meansStoredKey(a *command.App, value string) bool {
	return hcp.LooksLikeLRN(value) || hcp.CheckName(value) == nil && !sshkey.LooksLikeKey(value) && !a.MeansFile(value)
}
