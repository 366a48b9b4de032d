package backuptarget

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
)

// FolderDriver returns the driver backup-folder.
func FolderDriver() backend.Driver {
	return backend.Driver{Service: Service, Open: func(c backend.Config) (backend.Backend, error) {
		return folder{root: c.Endpoint, clock: c.Clock, hasData: c.HasData}, checkFolder(c)
	}}
}

func checkFolder(c backend.Config) error {
	if !filepath.IsAbs(c.Endpoint) {
		return hcp.InvalidField("/endpoint", "invalid_endpoint", "endpoint must be the absolute path of a folder, such as /mnt/backups/hcp")
	}
	return checkOptions(c, nil, nil)
}

// folder is a folder that every node has mounted. HCP never creates it, because its absence shows a missing mount.
type folder struct {
	stateless
	root    string
	clock   clock.Clock
	hasData func(context.Context) (bool, error) // see backend.Config
}

func (f folder) repository(project hcp.ProjectID, key string) Repository {
	return repositoryIn(f, project, key)
}

func (f folder) open(name string) restic.Repository {
	return restic.Repository{Location: filepath.Join(f.root, name), Clock: f.clock}
}

// lowSpacePercent is the free space below which a check warns.
const lowSpacePercent = 5

func (f folder) Check(ctx context.Context) (version string, warnings []string, err error) {
	space, err := patiently(ctx, func() (space syscall.Statfs_t, err error) {
		const readWriteSearch = 7
		if err = syscall.Access(f.root+"/.", readWriteSearch); err == nil {
			err = syscall.Statfs(f.root, &space)
		}
		return space, err
	})
	if err != nil {
		err = fmt.Errorf("%s: %w", f.root, err)
	} else {
		err = f.checkNotLost(ctx)
	}
	version, warnings, err = check(ctx, err, "create or mount the folder on every node, and let hcpd write to it; under systemd, add it to ReadWritePaths")
	if err == nil && space.Bavail*100 < space.Blocks*lowSpacePercent {
		warnings = []string{fmt.Sprintf("less than %d%% of its file system is free", lowSpacePercent)}
	}
	return version, warnings, err
}

func (f folder) list(ctx context.Context, name string) ([]string, error) {
	return patiently(ctx, func() (names []string, err error) {
		if _, err := os.Stat(f.root + "/."); err != nil {
			return nil, err
		}
		err = fs.WalkDir(os.DirFS(f.root), name, func(file string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				if names = append(names, file); len(names) == maxListed || file == path.Join(name, "config") {
					return fs.SkipAll
				}
			}
			return err
		})
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return names, err
	})
}

func (f folder) remove(_ context.Context, name string) error {
	if err := os.Remove(filepath.Join(f.root, name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (f folder) size(ctx context.Context, name string) (int64, error) {
	info, err := patiently(ctx, func() (fs.FileInfo, error) { return os.Stat(filepath.Join(f.root, name)) })
	if err == nil {
		return info.Size(), nil
	} else if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return 0, err
}

func (f folder) children(ctx context.Context, name string) (names []string, err error) {
	entries, err := patiently(ctx, func() ([]fs.DirEntry, error) { return os.ReadDir(filepath.Join(f.root, name)) })
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	if errors.Is(err, fs.ErrNotExist) && name != "" {
		err = nil
	}
	return names, err
}

func (f folder) sizes(ctx context.Context, name string) (map[string]int64, error) {
	names, err := f.children(ctx, name)
	sizes := map[string]int64{}
	for i := 0; i < len(names) && err == nil; i++ {
		sizes[names[i]], err = f.size(ctx, filepath.Join(name, names[i]))
	}
	return sizes, err
}

func (f folder) get(ctx context.Context, name string) ([]byte, error) {
	content, err := patiently(ctx, func() ([]byte, error) { return os.ReadFile(filepath.Join(f.root, name)) })
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return content, err
}

func (f folder) getRange(ctx context.Context, name string, p []byte, offset int64) error {
	content, err := patiently(ctx, func() ([]byte, error) { // It can outlive the call, so it must not write to p.
		file, err := os.Open(filepath.Join(f.root, name))
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }()
		content := make([]byte, len(p))
		if _, err = file.ReadAt(content, offset); err == io.EOF {
			err = fmt.Errorf("the end of %s: %w", name, fs.ErrNotExist)
		}
		return content, err
	})
	copy(p, content)
	return err
}

// publish names its temporary file as restic does, which ignores those.
func (f folder) publish(ctx context.Context, name string, content []byte) error {
	temporary := name + "-tmp-" + rand.Text()
	err := f.put(ctx, temporary, content)
	if err == nil {
		_, err = patiently(ctx, func() (any, error) {
			file := filepath.Join(f.root, name)
			return nil, cmp.Or(os.Rename(filepath.Join(f.root, temporary), file), flush(filepath.Dir(file)))
		})
	}
	if err != nil {
		_, _ = patiently(ctx, func() (any, error) { return nil, f.remove(ctx, temporary) })
	}
	return err
}

// put creates at most the last folder, so it writes nothing below a mount point that lacks the repository.
func (f folder) put(ctx context.Context, name string, content []byte) error {
	file := filepath.Join(f.root, name)
	_, err := patiently(ctx, func() (any, error) {
		if path.Dir(name) != "." {
			if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
				return nil, err
			}
		}
		return nil, cmp.Or(os.WriteFile(file, content, 0o600), flush(file), flush(filepath.Dir(file)))
	})
	return err
}

func flush(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if err := file.Sync(); !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EINVAL) { // SMB cannot flush a folder.
		return err
	}
	return nil
}

// checkMounted takes a folder without HCP's files for a mount point. A target that has had a backup has at least the reserve.
func (f folder) checkMounted(ctx context.Context) error {
	names, err := f.children(ctx, "")
	if err == nil && !slices.ContainsFunc(names, func(name string) bool { return name == reserveFile || hcp.IsID(hcp.KindProject, name) }) {
		return fmt.Errorf("%s has no backups; mount it, or if its backups are lost, create the file %s in it", f.root, reserveFile)
	}
	return err
}

func (f folder) checkNotLost(ctx context.Context) error {
	unmounted := f.checkMounted(ctx)
	if unmounted == nil || f.hasData == nil {
		return nil
	}
	if hasData, err := f.hasData(ctx); err != nil || !hasData {
		return err
	}
	return unmounted
}

// patiently gives up when ctx ends, because a call to a network file system can hang.
func patiently[T any](ctx context.Context, call func() (T, error)) (none T, _ error) {
	var result T
	ended := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		ended <- err
	}()
	select {
	case err := <-ended:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
