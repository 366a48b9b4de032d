package keyvault

import (
	"cmp"
	"context"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/tink"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Keyring uses the keys of all projects. It caches their versions, which never change, and nothing about whether a key may
// be used. It is safe for concurrent use.
type Keyring struct {
	store  persistence.Store
	sealer persistence.Sealer

	mu     sync.Mutex
	cached map[string][]openVersion // by the key's ID
	size   int                      // the number of versions in cached
}

// maxCached bounds the versions that a Keyring has in memory.
const maxCached = 10 * MaxKeyVersions

// openVersion is a version whose primitive is built when it is first needed.
type openVersion struct {
	keyVersion
	aead func() (tink.AEAD, error)
}

// NewKeyring returns a Keyring with an empty cache.
func NewKeyring(store persistence.Store, sealer persistence.Sealer) *Keyring {
	return &Keyring{store: store, sealer: sealer, cached: map[string][]openVersion{}}
}

// versions returns at least the versions that the key's row counts. Spares and newer versions can follow them.
func (r *Keyring) versions(ctx context.Context, k Key) ([]openVersion, error) {
	covers := func(versions []openVersion) bool {
		i, exists := indexOf(versions, k.Status.LatestVersion)
		return exists && versions[i].ID == k.Status.Private.LatestID && !versions[i].CreatedAt.IsZero()
	}
	r.mu.Lock()
	versions := r.cached[k.ID]
	r.mu.Unlock()
	if covers(versions) {
		return versions, nil
	}
	stored, err := readVersions(ctx, r.store, r.sealer, k)
	if err != nil {
		return nil, err
	}
	versions = make([]openVersion, len(stored))
	for i, v := range stored {
		versions[i] = openVersion{v, sync.OnceValues(v.newAEAD)}
	}
	if !covers(versions) {
		return nil, errKeyDamaged
	}
	r.remember(k.ID, versions)
	return versions, nil
}

var errKeyDamaged = hcp.Errorf(hcp.CodeInternal, "key_damaged", "the stored versions of the key do not match its record")

func indexOf(versions []openVersion, number int) (i int, exists bool) {
	return slices.BinarySearchFunc(versions, number, func(v openVersion, n int) int { return cmp.Compare(v.number, n) })
}

// upToLatest leaves out what follows the latest version in the result of Keyring.versions.
func upToLatest(versions []openVersion, k Key) []openVersion {
	i, _ := indexOf(versions, k.Status.LatestVersion)
	return versions[:i+1]
}

func (r *Keyring) remember(id string, versions []openVersion) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.size+len(versions) > maxCached {
		r.cached, r.size = map[string][]openVersion{}, 0
	}
	r.size += len(versions) - len(r.cached[id])
	r.cached[id] = versions
}

func (v keyVersion) newAEAD() (tink.AEAD, error) {
	handle, err := v.handle()
	if err != nil {
		return nil, err
	}
	return aead.New(handle)
}

// Versions describes the versions of a key, oldest first.
func (r *Keyring) Versions(ctx context.Context, k Key) ([]v1.KeyVersion, error) {
	versions, err := r.versions(ctx, k)
	if err != nil {
		return nil, err
	}
	all := make([]v1.KeyVersion, len(upToLatest(versions, k)))
	for i := 0; err == nil && i < len(all); i++ {
		all[i] = v1.KeyVersion{Version: versions[i].number, CreatedAt: versions[i].CreatedAt}
		if k.Spec.Type != typeAES {
			all[i].PublicKey, err = versions[i].publicKey()
		}
	}
	return all, err
}

// latest returns the version that encrypts or signs.
func (r *Keyring) latest(ctx context.Context, k Key, p purpose) (openVersion, error) {
	return r.version(ctx, k, p, k.Status.LatestVersion)
}

func (r *Keyring) version(ctx context.Context, k Key, p purpose, number int) (openVersion, error) {
	if err := checkUsable(k, p); err != nil {
		return openVersion{}, err
	}
	versions, err := r.versions(ctx, k)
	if err != nil {
		return openVersion{}, err
	}
	i, exists := indexOf(versions, number)
	if !exists {
		return openVersion{}, wrongKey("the input needs version %d, which is missing from the key %s; its latest version is %d",
			number, k.Name, k.Status.LatestVersion)
	}
	return versions[i], nil
}

func wrongKey(format string, args ...any) error {
	return hcp.Errorf(hcp.CodeInvalidRequest, "wrong_key", format, args...).
		WithHint("use the project and the key that produced it, which may be a deleted key of the same name; " +
			"if HCP's database has been restored from a backup, that version may have been lost")
}

// prefix begins ciphertexts and signatures, which are the same in HCP's API and in Vault's protocol.
const prefix = "vault:v"

func (v openVersion) format(raw []byte) string {
	return prefix + strconv.Itoa(v.number) + ":" + base64.StdEncoding.EncodeToString(raw)
}

// parse reverses format. field is ciphertext or signature.
func parse(field, text string) (number int, raw []byte, err error) {
	rest, hasPrefix := strings.CutPrefix(text, prefix)
	digits, encoded, _ := strings.Cut(rest, ":")
	if number, err = strconv.Atoi(digits); err == nil {
		raw, err = base64.StdEncoding.Strict().DecodeString(encoded)
	}
	if !hasPrefix || err != nil || number < 1 || len(raw) == 0 {
		return 0, nil, damaged(field, "it does not have the form vault:vVERSION:BASE64")
	}
	return number, raw, nil
}

func damaged(field, why string) *hcp.Error {
	return hcp.AsError(hcp.InvalidField("/"+field, "damaged_"+field, "the "+field+" is damaged: "+why)).
		WithHint("send it whole, exactly as HCP returned it")
}
