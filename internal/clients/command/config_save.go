package cli

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// updateConfig is the only way to change the configuration file. It loads the file, applies change and saves the
// result under one lock, so change must not prompt or use the network. It returns the saved configuration.
func (a *app) updateConfig(change func(*configFile) error) (*configFile, error) {
	path, err := a.configPath()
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
	if err := change(&after); err != nil || after.equal(before) {
		return &after, err
	}
	edited, ok := editConfigText(text, before, &after)
	if !ok {
		if edited, err = after.text(); err != nil {
			return nil, err
		}
		edited = append(commentsOf(text), edited...)
		a.warn(path + " uses YAML that hcpctl cannot edit in place, such as an anchor on a changed value; it was reformatted, with its comments at the top")
	}
	privacy := atomicfile.AnyMode
	if after.holdsToken() {
		privacy = atomicfile.NotWorldReadable
	}
	if err := file.Write(edited, privacy); err != nil {
		return nil, cannotSave(err)
	}
	a.removeUnusedLogins(file.Path(), &after)
	return &after, nil
}

func (c *configFile) equal(other *configFile) bool {
	return c.Current == other.Current && c.Previous == other.Previous && slices.Equal(c.Contexts, other.Contexts)
}

func (c *configFile) holdsToken() bool {
	return slices.ContainsFunc(c.Contexts, func(x contextConfig) bool { return x.Token != "" })
}
