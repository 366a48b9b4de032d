package secrets

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// UseLatestVersion wraps the data keys again if Vault has rotated the master key since they were
// wrapped, so that older versions can be retired. It does nothing for a key file.
func (e *Envelope) UseLatestVersion(ctx context.Context) (hasChanged bool, err error) {
	transit, ok := e.keks[0].(*Transit)
	if !ok {
		return false, nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	r, err := e.read(ctx)
	if err != nil {
		return false, err
	}
	// Encrypting is the only way to learn the latest version that needs no further permission.
	latest, err := transit.Wrap(ctx, []byte("version"), "version")
	if err != nil || !slices.ContainsFunc(r.wraps, func(w wrapping) bool { return w.KEK == transit.ID() && keyVersion(w.Sealed) < keyVersion(latest) }) {
		return false, err
	}
	err = e.rewrap(ctx, false)
	return err == nil, err
}

// keyVersion returns N of a ciphertext "vault:vN:...".
func keyVersion(ciphertext hcp.Sealed) int {
	digits, _, _ := strings.Cut(strings.TrimPrefix(string(ciphertext), "vault:v"), ":")
	version, _ := strconv.Atoi(digits)
	return version
}
