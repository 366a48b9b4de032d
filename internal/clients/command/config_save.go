package command

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// UpdateConfig is the only way to change the configuration file. It loads the file, applies change and saves the
// result under one lock, so change must not prompt or use the network. It returns the saved configuration.
func (a *App) UpdateConfig(change func(*config.File) error) (*config.File, error) {
	path, err := a.ConfigPath()
	if err != nil {
		return nil, err
	}
	target, err := atomicfile.Resolve(path)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(target), 0o700)
	}
	if err != nil {
		return nil, cannotSave(err)
	}
	file, err := atomicfile.Lock(target)
	if err != nil {
		return nil, cannotSave(err)
	}
	defer file.Unlock()
	before, text, err := readConfig(file.Path())
	if err != nil {
		return nil, err
	}
	a.warnIfReadableByOthers(path, before)
	after := *before
	after.Contexts = slices.Clone(before.Contexts)
	if err := change(&after); err != nil || after.Equal(before) {
		return &after, err
	}
	edited, ok := config.EditText(text, before, &after)
	if !ok {
		if edited, err = after.Text(); err != nil {
			return nil, err
		}
		edited = append(config.CommentsOf(text), edited...)
		a.Warn(path +
			" uses YAML that hcpctl cannot edit in place, such as an anchor on a changed value; it was reformatted, with its comments at the top")
	}
	privacy := atomicfile.AnyMode
	if after.HoldsToken() {
		privacy = atomicfile.NotWorldReadable
	}
	if err := file.Write(edited, privacy); err != nil {
		return nil, cannotSave(err)
	}
	a.removeUnusedLogins(file.Path(), &after)
	return &after, nil
}
