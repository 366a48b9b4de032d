package vspheretest

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
)

// atomically applies a change that readers see either whole or not at all. The simulator
// works in steps and without locks: a clone is registered before it has a marker or disks,
// and a VM is powered off before its guest's addresses are cleared.
//
// Calls must not nest, and s.mu must not be held.
func (s *Server) atomically(change func()) {
	s.inventory.Lock()
	defer s.inventory.Unlock()
	change()
}

// betweenChanges runs read while no change is in progress.
func (s *Server) betweenChanges(read func()) {
	s.inventory.RLock()
	defer s.inventory.RUnlock()
	read()
}

// serveSDK passes a call to the simulator. The response to a read is buffered, so that a
// client that stops receiving does not block changes.
func (s *Server) serveSDK(w http.ResponseWriter, r *http.Request, method string) {
	if !strings.Contains(method, "RetrieveProperties") && !strings.HasPrefix(method, "Find") {
		s.model.Service.ServeSDK(w, r)
		return
	}
	response := httptest.NewRecorder()
	s.betweenChanges(func() { s.model.Service.ServeSDK(response, r) })
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = w.Write(response.Body.Bytes()) // fails only when the client is gone
}
