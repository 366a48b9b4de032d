// Package cephfs keeps each share in a CephFS subvolume, with Ceph's own tools. The subvolumes of an installation are in
// a group of their own. Start reading at Driver.
package cephfs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// callTimeout bounds a program, because Ceph's clients wait for ever for a daemon that is down.
const callTimeout = 25 * time.Second

type storage struct{ monitors, fileSystem, user, key, group string }

var (
	monitor = `(v2:)?([A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:]+\])(:\d{1,5})?`
	// None of these has a space or starts with a hyphen, so each stays one value in arguments and files.
	validMonitors = regexp.MustCompile(`^` + monitor + `(,` + monitor + `){0,8}$`)
	validName     = regexp.MustCompile(`^\w[\w.-]{0,63}$`)
	validKey      = regexp.MustCompile(`^[A-Za-z0-9+/]{16,256}={0,2}$`)
)

// Driver returns the driver cephfs.
func Driver() backend.Driver { return backend.Driver{Service: filestore.Service, Open: open} }

func open(c backend.Config) (backend.Backend, error) {
	s := storage{
		monitors:   c.Endpoint,
		fileSystem: cmp.Or(c.Options["file_system"], "cephfs"),
		user:       strings.TrimPrefix(cmp.Or(c.Options["user"], "hcp"), "client."),
		key:        strings.TrimSpace(c.Credentials["key"].Reveal()),
		group:      "hcp-" + c.Installation,
	}
	switch {
	case !validMonitors.MatchString(s.monitors):
		return nil, hcp.InvalidField("/endpoint", "invalid_endpoint", "the endpoint must list Ceph's monitors, such as 192.0.2.5,192.0.2.6:3300")
	case !validName.MatchString(s.fileSystem), !validName.MatchString(s.user):
		return nil, hcp.InvalidField("/options", "invalid_option", "file_system and user must be letters, digits, dots, hyphens and underscores")
	case !validKey.MatchString(s.key):
		return nil, hcp.InvalidField("/credentials/key", "invalid_credentials", "the credential key must be the output of ceph auth get-key")
	}
	return s, c.RefuseUnknown([]string{"file_system", "user"}, []string{"key"})
}

// Check runs every few seconds, so it makes only one call, which needs a monitor, a manager and an MDS.
func (s storage) Check(ctx context.Context) (string, []string, error) {
	if _, err := s.Volumes(ctx); err != nil {
		return "", nil, hcp.AsError(err).WithHint("check that ceph-common is installed, that the monitors, file_system, user and key are " +
			"right, and that ceph status shows an active manager and MDS")
	}
	return "", nil, nil
}

func (storage) Sync(context.Context, string, backend.Want) (bool, error)    { return false, nil }
func (storage) Drifted(context.Context, []backend.Object) ([]string, error) { return nil, nil }
func (storage) Close() error                                                { return nil }

// ceph runs a command, and decodes its output unless into is nil.
func (s storage) ceph(ctx context.Context, into any, args ...string) error {
	return s.run(ctx, into, "ceph", append(args, "--format", "json")...)
}

// subvolume runs a verb of "ceph fs subvolume".
func (s storage) subvolume(ctx context.Context, into any, verb string, args ...string) error {
	command := slices.Concat(strings.Fields("fs subvolume "+verb), []string{s.fileSystem}, args, []string{"--group_name", s.group})
	return s.ceph(ctx, into, command...)
}

// ENOENT alone is no proof, because a file system or a pool that is missing causes it too.
var noSubvolume = regexp.MustCompile(`ENOENT: subvolume (group )?'[^']*' (does not exist|is removed and has only snapshots retained)`)

// environment has the key, because other users could read it in the arguments.
func (s storage) environment() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8", "CEPH_CONF=/dev/null",
		fmt.Sprintf("CEPH_ARGS=--id=%s --mon-host=%s --key=%s --keyring=/dev/null --log-file= --admin-socket=", s.user, s.monitors, s.key)}
}

func (s storage) run(ctx context.Context, into any, program string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	cmd.Env = s.environment()
	out, err := cmd.Output()
	if into != nil && err == nil {
		err = json.Unmarshal(out, into)
	}
	if err == nil {
		return nil
	}
	return s.failure(program, cmp.Or(ctx.Err(), err), &stderr)
}

func (s storage) failure(program string, cause error, stderr *bytes.Buffer) error {
	if noSubvolume.Match(stderr.Bytes()) {
		return filestore.Lost()
	}
	lines := strings.Split(strings.ReplaceAll(strings.TrimSpace(stderr.String()), s.key, "KEY"), "\n")
	return unavailable(fmt.Errorf("%s: %w: %.500s", program, cause, lines[len(lines)-1]))
}

func unavailable(cause error) error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, "storage_unavailable", "the file storage did not complete the request").
		WithHint("try again later, or ask the operator to run hcpctl provider list").WithCause(cause)
}

// says reports whether a program has failed with a text in its message.
func says(err error, text string) bool {
	e, isOurs := errors.AsType[*hcp.Error](err)
	return isOurs && e.Err != nil && strings.Contains(e.Err.Error(), text)
}

// unless returns nil for a volume that does not exist, and for a failure with one of some texts.
func unless(err error, texts ...string) error {
	if filestore.IsLost(err) || slices.ContainsFunc(texts, func(text string) bool { return says(err, text) }) {
		return nil
	}
	return err
}
