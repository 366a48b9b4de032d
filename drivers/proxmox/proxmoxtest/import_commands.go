package proxmoxtest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
)

var (
	importPath  = regexp.MustCompile(`^pvesm path [^: ]+:import/[^/ ]+$`)
	hashedWrite = regexp.MustCompile(`^bash -o pipefail -c mkdir \S+ 2>/dev/null; tee --output-error=exit "\$0" \| sha256sum ` +
		`/mnt/pve/[^/ ]+/import/[^/ ]+$`)
)

// printImportPath follows filesystem_path in Plugin.pm, which does not look for the file.
func (s *Server) printImportPath(out io.Writer, volid string) error {
	store, name, _ := strings.Cut(volid, ":")
	if s.storages[store] == nil {
		return died("storage '%s' does not exist", store)
	}
	_, err := fmt.Fprintln(out, s.pathOf(&volume{storage: store, name: name, content: "import"}))
	return err
}

// writeImport keeps whatever arrives before the input ends, as tee does.
func (s *Server) writeImport(stream io.ReadWriter, node, file string) error {
	st := s.storages[path.Base(path.Dir(path.Dir(file)))]
	if st == nil || !strings.Contains(st.content, "import") || st.activate(node) != nil {
		return died("tee: %s: No such file or directory", file)
	}
	hash := sha256.New()
	s.mu.Unlock()
	bytes, data, err := s.receive(io.TeeReader(stream, hash))
	s.mu.Lock()
	sum := hex.EncodeToString(hash.Sum(nil))
	s.addFile(node, st, "import", path.Base(file), bytes, sum).data = data
	if err == nil {
		_, err = fmt.Fprintf(stream, "%s  -\n", sum)
	}
	return err
}
