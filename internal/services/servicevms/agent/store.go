package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// state is what survives a reboot. Its documents are immutable, and one generation has one pointer.
type state struct {
	Received  int64  `json:"received"`
	Rejection string `json:"rejection,omitempty"`
	// Wanted is the newest document that is not rejected, and Good the last one that was applied.
	Wanted *protocol.Document `json:"wanted,omitempty"`
	Good   *protocol.Document `json:"good,omitempty"`
}

func (s *state) applied() int64 {
	if s.Good == nil {
		return 0
	}
	return s.Good.Generation
}

// reject gives up a document. A newer one may have arrived while it was tried.
func (s *state) reject(d *protocol.Document, why Rejection) {
	if s.Wanted == d {
		s.Wanted = s.Good
	}
	if s.Received == d.Generation {
		s.Rejection = why.Error()
	}
}

// store shows a state only once it is on disk. Readers never wait for the disk.
type store struct {
	path    string
	writing sync.Mutex
	current atomic.Pointer[state]
}

func openStore(dir string) (*store, error) {
	s := &store{path: filepath.Join(dir, "state.json")}
	var stored state
	content, err := os.ReadFile(s.path)
	if err == nil {
		err = json.Unmarshal(content, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading %s: %w", s.path, err)
	}
	if stored.Wanted != nil && stored.Wanted.Generation == stored.applied() {
		stored.Wanted = stored.Good
	}
	s.current.Store(&stored)
	return s, nil
}

func (s *store) get() *state { return s.current.Load() }

func (s *store) update(change func(*state)) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	next := *s.get()
	change(&next)
	content, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := atomicfile.WriteFile(s.path, content, atomicfile.OwnerOnly); err != nil {
		return err
	}
	s.current.Store(&next)
	return nil
}
