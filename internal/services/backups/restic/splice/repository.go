// Package splice stores a file in a restic repository as an earlier snapshot of it with some ranges replaced. restic
// cannot do that without reading the whole file. The result is an ordinary snapshot, which lists the parent's blobs where
// nothing has changed, and does not need the parent.
//
// The package follows doc/design.rst of restic for repositories of version 2. It only adds files, and leaves locks,
// restores, checks and prunes to restic. Start reading at Repository.Splice.
package splice

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/restic/chunker"
)

// The causes of a failure that a backup of the whole file does not share, and damage. Any other may pass.
var (
	ErrUnsuitable = errors.New("the snapshot cannot be a parent")
	ErrDamaged    = errors.New("the repository lacks data or has damaged data")
)

// Files is the storage of a repository. Names have slashes.
type Files interface {
	// List returns the size of each file in a folder by its base name. The folder need not exist.
	List(ctx context.Context, folder string) (map[string]int64, error)
	// Read returns nil for a file that does not exist.
	Read(ctx context.Context, name string) ([]byte, error)
	// ReadAt fills p. For a file that is missing or too short, its error is fs.ErrNotExist.
	ReadAt(ctx context.Context, name string, p []byte, offset int64) error
	// Write makes the file durable, and visible only once it is whole.
	Write(ctx context.Context, name string, content []byte) error
}

// Repository holds no resources.
type Repository struct {
	files    Files
	password string

	unlocking  sync.Once
	unlockErr  error
	key        key
	polynomial chunker.Pol
}

// New reads nothing yet.
func New(files Files, password string) *Repository {
	return &Repository{files: files, password: password}
}

// Unlock derives the key, which the other methods otherwise do. They report its error.
func (r *Repository) Unlock(ctx context.Context) {
	r.unlocking.Do(func() { r.unlockErr = r.unlock(ctx) })
}

func (r *Repository) unlock(ctx context.Context) (err error) {
	if r.key, err = r.masterKey(ctx); err != nil {
		return err
	}
	var config struct {
		Version    int
		Polynomial chunker.Pol `json:"chunker_polynomial"`
	}
	if err := r.readJSON(ctx, "config", &config); err != nil {
		return err
	}
	const polynomialDegree = 53
	if config.Version != 2 || config.Polynomial.Deg() != polynomialDegree {
		return fmt.Errorf("%w: the repository has version %d or an unknown polynomial", ErrUnsuitable, config.Version)
	}
	r.polynomial = config.Polynomial
	return nil
}

// id is the SHA-256 hash of a blob's content or of a file.
type id [sha256.Size]byte

func (i id) String() string               { return hex.EncodeToString(i[:]) }
func (i id) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, i[:]), nil }

func (i *id) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(i)) {
		return fmt.Errorf("%.80q is not an ID", text)
	}
	_, err := hex.Decode(i[:], text)
	return err
}

// list leaves out temporary files.
func (r *Repository) list(ctx context.Context, folder string) (ids []id, _ error) {
	files, err := r.files.List(ctx, folder)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		var i id
		if i.UnmarshalText([]byte(name)) == nil {
			ids = append(ids, i)
		}
	}
	return ids, err
}

// compressedJSON starts a file whose JSON is compressed.
const compressedJSON = 2

// read returns the JSON in a file that is not a pack.
func (r *Repository) read(ctx context.Context, name string) ([]byte, error) {
	sealed, err := r.files.Read(ctx, name)
	if err != nil {
		return nil, err
	}
	content, err := r.key.open(sealed)
	if err == nil && len(content) > 0 && content[0] == compressedJSON {
		content, err = decompress(content[1:], 0)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrUnsuitable, name, err)
	}
	return content, nil
}

func (r *Repository) readJSON(ctx context.Context, name string, value any) error {
	content, err := r.read(ctx, name)
	if err != nil {
		return err
	}
	return decode(name, content, value)
}

func decode(name string, content []byte, value any) error {
	if err := json.Unmarshal(content, value); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrUnsuitable, name, err)
	}
	return nil
}

func (r *Repository) writeJSON(ctx context.Context, folder string, value any) (id, error) {
	content, err := json.Marshal(value)
	if err != nil {
		return id{}, err
	}
	sealed := r.key.seal(nil, content)
	name := id(sha256.Sum256(sealed))
	return name, r.files.Write(ctx, path.Join(folder, name.String()), sealed)
}

// decompress takes the size of the result, or 0 if that is not known.
func decompress(content []byte, size int) ([]byte, error) {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	return decoder.DecodeAll(content, make([]byte, 0, size))
}
