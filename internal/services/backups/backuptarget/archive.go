package backuptarget

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
)

// archivePrefix and an installation's ID name the folder of its archive.
const archivePrefix = "control-plane-"

// Site is a real target, as the place for the archives of control planes.
type Site struct{ storage storage }

// Site opens a registered target. It does not connect.
func (v *Vault) Site(ctx context.Context, targetID string) (Site, error) {
	t, err := v.open(ctx, targetID)
	return siteOf(t, err)
}

// OpenSite opens a folder or a bucket without a store in which it is registered.
func OpenSite(c backend.Config) (Site, error) {
	if strings.Contains(c.Endpoint, "://") {
		return siteOf(S3Driver().Open(c))
	}
	return siteOf(FolderDriver().Open(c))
}

func siteOf(opened any, err error) (Site, error) {
	s, isReal := opened.(storage)
	if err == nil && !isReal {
		err = unavailable(errors.New("the target is simulated"))
	}
	return Site{s}, err
}

// Installations returns the IDs of those that have an archive.
func (s Site) Installations(ctx context.Context) (ids []string, _ error) {
	names, err := s.storage.children(ctx, "")
	for _, name := range names {
		if id, isArchive := strings.CutPrefix(name, archivePrefix); isArchive {
			ids = append(ids, id)
		}
	}
	return ids, classify(err)
}

// Archive returns that of an installation. Its plain notes need no password.
func (s Site) Archive(installation, password string) Archive {
	folder := archivePrefix + installation
	r := resticRepository{s.storage.open(folder), s.storage, folder}
	r.restic.Password = password
	return Archive{r}
}

// Archive has the backups of one control plane. It is a restic repository in which each file is a snapshot with a
// manifest in the Ledger. Small files that must be read without the password, or written quickly, are notes in folders
// that restic ignores.
type Archive struct{ repository resticRepository }

// archived is the manifest of a file.
type archived struct {
	Snapshot string `json:"snapshot"`
	SHA256   string `json:"sha256"`
}

const archivedFile = "content"

// Exists only reads.
func (a Archive) Exists(ctx context.Context) (bool, error) { return a.repository.Exists(ctx) }

// Create does nothing if the archive exists. If it has existed, an empty folder is taken for a missing mount.
func (a Archive) Create(ctx context.Context, hasExisted bool) (isNew bool, _ error) {
	r := a.repository
	if exists, err := r.Exists(ctx); err != nil || exists {
		return false, err
	}
	if hasExisted {
		if err := r.storage.checkMounted(ctx); err != nil {
			return false, unavailable(err)
		}
	}
	if err := r.Create(ctx); err != nil {
		return false, err
	}
	keepReserve(ctx, r.storage)
	return true, nil
}

// Files returns the names of all files that take space, and whether each is complete.
func (a Archive) Files(ctx context.Context) (map[string]bool, error) {
	snapshots, err := a.repository.Snapshots(ctx)
	if err != nil {
		return nil, err
	}
	entries, err := a.repository.Ledger().Entries(ctx)
	if err != nil {
		return nil, err
	}
	files := map[string]bool{}
	for _, s := range snapshots {
		if s.Backup != "" {
			files[s.Backup] = false
		}
	}
	for name := range entries {
		m, err := a.manifest(ctx, name)
		if err != nil {
			return nil, err
		}
		files[name] = slices.ContainsFunc(snapshots, func(s Snapshot) bool { return s.IsNamed(m.Snapshot) })
	}
	return files, nil
}

// manifest is zero for a file that has none.
func (a Archive) manifest(ctx context.Context, name string) (m archived, _ error) {
	raw, err := a.repository.Ledger().Manifest(ctx, name)
	if err != nil || raw == nil {
		return m, err
	}
	err = json.Unmarshal(raw, &m)
	return m, err
}

// Put stores a local file, which counts once it has been read back. If the target is full, it frees what it has written.
func (a Archive) Put(ctx context.Context, name, file, tempDir string) error {
	m, err := a.send(ctx, name, file, tempDir)
	if errors.Is(err, restic.ErrFull) {
		_ = a.Remove(ctx, name) // The first error is the cause.
	}
	if err != nil {
		return classify(err)
	}
	if err := a.read(ctx, m, io.Discard); err != nil {
		return err
	}
	raw, _ := json.Marshal(m) // Strings always encode.
	ledger := a.repository.Ledger()
	if err := ledger.RemoveManifest(ctx, name); err != nil {
		return err
	}
	return ledger.PutManifest(ctx, name, raw)
}

func (a Archive) send(ctx context.Context, name, file, tempDir string) (m archived, _ error) {
	f, err := os.Open(file)
	if err != nil {
		return m, err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return m, err
	}
	sum := sha256.New()
	send := func(w io.Writer) error {
		sum.Reset()
		_, err := io.Copy(io.MultiWriter(w, sum), io.NewSectionReader(f, 0, info.Size()))
		return err
	}
	content := restic.File{Name: archivedFile, Size: info.Size(), Send: send, TempDir: tempDir}
	saved, err := a.repository.restic.Backup(ctx, content, []string{tag("backup", name)})
	return archived{Snapshot: saved.Snapshot, SHA256: hex.EncodeToString(sum.Sum(nil))}, err
}

// Get writes a file. VERIFICATION_FAILED with ReasonDamaged.
func (a Archive) Get(ctx context.Context, name string, to io.Writer) error {
	m, err := a.manifest(ctx, name)
	if err != nil {
		return err
	} else if m.Snapshot == "" {
		return Damaged(fmt.Errorf("the target lacks %s", name))
	}
	return a.read(ctx, m, to)
}

func (a Archive) read(ctx context.Context, m archived, to io.Writer) error {
	sum := sha256.New()
	if _, err := a.repository.restic.Dump(ctx, m.Snapshot, archivedFile, io.MultiWriter(to, sum)); err != nil {
		return classify(err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != m.SHA256 {
		return Damaged(fmt.Errorf("the snapshot %s does not match its checksum", m.Snapshot))
	}
	return nil
}

// Remove frees the space of a file, complete or not.
func (a Archive) Remove(ctx context.Context, name string) error {
	return a.repository.Forget(ctx, name)
}

// Check reads everything. VERIFICATION_FAILED with ReasonDamaged.
func (a Archive) Check(ctx context.Context) error { return a.repository.Check(ctx) }

// Notes returns a folder of small files that anybody with access to the target can read.
func (a Archive) Notes(folder string) Notes {
	return Notes{storage: a.repository.storage, folder: path.Join(a.repository.folder, folder)}
}

// SealedNotes returns a folder of small files that are encrypted as the manifests of a Ledger are.
func (a Archive) SealedNotes(folder string) Notes {
	notes := a.Notes(folder)
	notes.password = a.repository.restic.Password
	return notes
}

// Notes is a folder of an Archive.
type Notes struct {
	storage          storage
	folder, password string
}

// List returns the names in ascending order.
func (n Notes) List(ctx context.Context) ([]string, error) {
	names, err := n.storage.children(ctx, n.folder)
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "-tmp-") }), classify(err)
}

// Read returns nil for a note that does not exist.
func (n Notes) Read(ctx context.Context, name string) ([]byte, error) {
	content, err := n.storage.get(ctx, path.Join(n.folder, name))
	if err != nil || content == nil || n.password == "" {
		return content, classify(err)
	}
	if content, err = (Ledger{password: n.password}).cipher().Open([]byte{}, nil, content, []byte(name)); err != nil {
		return nil, Damaged(fmt.Errorf("%s cannot be decrypted", path.Join(n.folder, name)))
	}
	return content, nil
}

// Write replaces a note at once. It fails unless the archive's folder exists, or the target is a bucket.
func (n Notes) Write(ctx context.Context, name string, content []byte) error {
	if n.password != "" {
		content = Ledger{password: n.password}.cipher().Seal(nil, nil, content, []byte(name))
	}
	return classify(n.storage.publish(ctx, path.Join(n.folder, name), content))
}

// Remove does nothing if the note does not exist.
func (n Notes) Remove(ctx context.Context, name string) error {
	return classify(n.storage.remove(ctx, path.Join(n.folder, name)))
}
