package controlplane

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// The units know these paths too.
const (
	configDir  = "/run/hcp-kubernetes"
	homeDir    = agent.DataDir + "/kubernetes"
	currentDir = homeDir + "/current"
	etcdDir    = currentDir + "/etcd"
)

// isAbsent is false if in doubt.
func isAbsent(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func readConfig(name string) string {
	content, _ := os.ReadFile(filepath.Join(configDir, name)) // What cannot be read is written again.
	return string(content)
}

// writeConfig writes a file for root, or in a folder for the group that has the folder's name.
func writeConfig(name, content string) error {
	if readConfig(name) == content {
		return nil
	}
	folder, _ := filepath.Split(name)
	group, err := user.LookupGroup(filepath.Clean(cmp.Or(folder, "root")))
	if err != nil {
		return err
	}
	gid, err := strconv.Atoi(group.Gid)
	if err != nil {
		return err
	}
	path := filepath.Join(configDir, name)
	draft := path + ".new"
	err = cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(draft, []byte(content), 0o640), os.Chown(draft, 0, gid))
	if err != nil {
		return err
	}
	return os.Rename(draft, path)
}

func environment(variables map[string]any) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		fmt.Fprintf(&b, "%s=%v\n", name, variables[name])
	}
	return b.String()
}

func digest(text string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(text))) }

func run(ctx context.Context, program string, args ...string) error {
	output, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
	if err != nil {
		output = bytes.TrimSpace(output)
		return fmt.Errorf("%s: %w: %s", program, err, output[bytes.LastIndexByte(output, '\n')+1:])
	}
	return nil
}
