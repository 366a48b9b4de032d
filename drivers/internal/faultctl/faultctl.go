// Package faultctl is the server side of the fault controls in drivers/sim/simapi, for the
// fakes of real hypervisors. It knows no hypervisor. Start reading at Controls.
package faultctl

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// Control applies the body of a request to the fake S and returns the response.
type Control[S any] func(S, []byte) (any, *simapi.Error)

// Controls are the controls of a fake, by name.
type Controls[S any] map[string]Control[S]

// On returns a control that decodes its request for f.
func On[S, Request, Response any](f func(S, Request) (Response, *simapi.Error)) Control[S] {
	return func(s S, body []byte) (any, *simapi.Error) {
		var r Request
		if err := simapi.Decode(body, &r); err != nil {
			return nil, err
		}
		return f(s, r)
	}
}

// WithFaults adds the controls that set the faults of an operation. set is simapi.Faults.Set
// on the faults of the fake.
func (all Controls[S]) WithFaults(set func(S, simapi.Op, func(*simapi.OpState)) *simapi.Error) Controls[S] {
	for name, read := range simapi.FaultControls() {
		all[name] = func(s S, body []byte) (any, *simapi.Error) {
			op, change, err := read(body)
			if err == nil {
				err = set(s, op, change)
			}
			return simapi.OK{}, err
		}
	}
	return all
}

// Serve responds to POST /control/{name}. The control runs under lock, unless that is nil.
func (all Controls[S]) Serve(w http.ResponseWriter, r *http.Request, s S, lock sync.Locker) {
	response, refusal := all.run(w, r, s, lock)
	w.Header().Set("Content-Type", "application/json")
	if refusal != nil {
		w.WriteHeader(refusal.Status)
		response = refusal
	}
	_ = json.NewEncoder(w).Encode(response) // It fails only if the client is gone.
}

func (all Controls[S]) run(w http.ResponseWriter, r *http.Request, s S, lock sync.Locker) (any, *simapi.Error) {
	name, isControl := strings.CutPrefix(r.URL.Path, "/control/")
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 4<<20))
	switch {
	case !isControl:
		return nil, simapi.Errorf(simapi.CodeNoPath, "this address serves only /control/{name}")
	case r.Method != http.MethodPost || err != nil:
		return nil, simapi.Errorf(simapi.CodeBadRequest, "POST a JSON object of at most 4 MiB")
	case all[name] == nil:
		return nil, simapi.Errorf(simapi.CodeBadRequest, "unknown control %q; valid controls are %s", name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	if lock != nil {
		lock.Lock()
		defer lock.Unlock()
	}
	return all[name](s, body)
}

// Hang is a call or a task that waits for the control "release".
type Hang struct {
	Op       simapi.Op
	released chan struct{}
}

// Hangs are in the order in which they began. The fake's lock guards them.
type Hangs []Hang

// Add returns a channel that Release closes.
func (all *Hangs) Add(op simapi.Op) chan struct{} {
	h := Hang{op, make(chan struct{})}
	*all = append(*all, h)
	return h.released
}

// Release ends the hangs of op, or all if op is empty, and returns their number.
func (all *Hangs) Release(op simapi.Op) (n int) {
	*all = slices.DeleteFunc(*all, func(h Hang) bool {
		if op != "" && op != h.Op {
			return false
		}
		close(h.released)
		n++
		return true
	})
	return n
}

// WriteReadyFile writes facts as JSON. Whoever waits for the file never reads a part of it.
func WriteReadyFile(path string, facts any) error {
	content, err := json.MarshalIndent(facts, "", "  ")
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		err = atomicfile.WriteFile(path, content, atomicfile.OwnerOnly)
	}
	if err != nil {
		return fmt.Errorf("write the ready file: %w", err)
	}
	return nil
}
