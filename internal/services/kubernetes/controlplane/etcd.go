package controlplane

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

const (
	clientPort, peerPort = 2379, 2380
	mib                  = 1 << 20
	quota                = 2048 * mib
)

type object = map[string]any

// open sends a request to etcd, which is a GET if it is nil.
func (s *spec) open(ctx context.Context, target string, request object) (io.ReadCloser, error) {
	var body bytes.Buffer
	method := http.MethodGet
	if request != nil {
		method = http.MethodPost
		if err := json.NewEncoder(&body).Encode(request); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, target, &body)
	if err != nil {
		return nil, err
	}
	resp, err := s.group.Transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer func() { _ = resp.Body.Close() }()
		var refusal struct{ Message string }
		_ = json.NewDecoder(resp.Body).Decode(&refusal)
		return nil, errors.New(cmp.Or(refusal.Message, resp.Status))
	}
	return resp.Body, nil
}

// call takes a response that may be nil.
func (s *spec) call(ctx context.Context, target string, request object, response any) error {
	body, err := s.open(ctx, target, request)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	content, err := io.ReadAll(body)
	if err != nil || response == nil {
		return err
	}
	return json.Unmarshal(content, response)
}

func etcdURL(address, method string) string { return origin(address, clientPort) + "/v3/" + method }

// etcd calls the member's own.
func (s *spec) etcd(ctx context.Context, method string, request object, response any) error {
	return s.call(ctx, etcdURL(loopback, method), request, response)
}

type etcdStatus struct {
	Header struct {
		Member   uint64 `json:"member_id,string"`
		Revision int64  `json:"revision,string"`
	}
	Leader uint64 `json:"leader,string"`
	Size   int64  `json:"dbSize,string"`
	InUse  int64  `json:"dbSizeInUse,string"`
	Errors []string
}

func (e etcdStatus) leads() bool { return e.Leader != 0 && e.Leader == e.Header.Member }

func (e etcdStatus) refusesWrites() bool {
	return e.Size >= quota || strings.Contains(strings.Join(e.Errors, " "), "NOSPACE")
}

func (s *spec) etcdStatus(ctx context.Context) (status etcdStatus, err error) {
	err = s.etcd(ctx, "maintenance/status", object{}, &status)
	return status, err
}

func (s *spec) checkQuorum(ctx context.Context) error {
	return s.etcd(ctx, "kv/range", object{"key": []byte("health")}, nil)
}

func (s *spec) compact(ctx context.Context, revision int64) error {
	err := s.etcd(ctx, "kv/compaction", object{"revision": revision, "physical": true}, nil)
	if err != nil && strings.Contains(err.Error(), "has been compacted") {
		return nil
	}
	return err
}

// maintainEtcd gives back the space that the API server frees with its compaction every five minutes.
func (r *role) maintainEtcd(ctx context.Context, s *spec) (err error) {
	e := r.current().health.etcd
	hasTurn := s.Peers[r.clk.Now().Minute()%len(s.Peers)].Name == s.Member // A member serves nothing while it defragments.
	if e.refusesWrites() {
		err = r.makeRoom(ctx, s, e.Header.Revision)
	} else if hasTurn && e.Size-e.InUse > max(e.InUse, 100*mib) {
		err = s.etcd(ctx, "maintenance/defragment", object{}, nil)
	}
	var disk syscall.Statfs_t
	if err := cmp.Or(err, syscall.Statfs(agent.DataDir, &disk)); err != nil {
		return fmt.Errorf("freeing space in etcd: %w", err)
	}
	return checkSpace(e, int64(disk.Bavail)*int64(disk.Bsize))
}

func checkSpace(e etcdStatus, freeOnVolume int64) error {
	switch {
	case e.refusesWrites():
		return fault("etcd_full", "etcd has reached its quota of %d MiB and refuses writes; delete objects or restore a backup", quota/mib)
	case e.InUse > quota*8/10:
		return fault("etcd_nearly_full", "etcd uses over 80%% of its quota of %d MiB; delete objects that are not needed", quota/mib)
	case freeOnVolume < e.InUse+256*mib:
		return fault("volume_nearly_full", "the member's data volume has too little space left to defragment or back up etcd")
	}
	return nil
}

// makeRoom drops all old revisions, and lets etcd take writes again. A member that is still full raises a new alarm.
func (r *role) makeRoom(ctx context.Context, s *spec, revision int64) error {
	if r.shrunkAt != revision {
		if err := cmp.Or(s.compact(ctx, revision), s.etcd(ctx, "maintenance/defragment", object{}, nil)); err != nil {
			return err
		}
		r.shrunkAt = revision
	}
	if e, err := s.etcdStatus(ctx); err != nil || e.Size >= quota {
		return err
	}
	var raised struct{ Alarms []struct{ MemberID string } }
	err := s.etcd(ctx, "maintenance/alarm", object{"action": "GET", "alarm": "NOSPACE"}, &raised)
	for _, alarm := range raised.Alarms {
		err = cmp.Or(err, s.etcd(ctx, "maintenance/alarm", object{"action": "DEACTIVATE", "alarm": "NOSPACE", "memberID": alarm.MemberID}, nil))
	}
	return err
}

// writeSnapshot writes the database, followed by its SHA-256.
func (s *spec) writeSnapshot(ctx context.Context, w io.Writer) error {
	if err := s.compact(ctx, 1); err != nil { // This drops nothing, but snapshots.SetRevision needs its trace.
		return err
	}
	body, err := s.open(ctx, etcdURL(loopback, "maintenance/snapshot"), object{})
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	for decoder := json.NewDecoder(body); ; {
		var chunk struct {
			Result struct{ Blob []byte }
			Error  *struct{ Message string }
		}
		switch err := decoder.Decode(&chunk); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case chunk.Error != nil:
			return errors.New(chunk.Error.Message)
		}
		if _, err := w.Write(chunk.Result.Blob); err != nil {
			return err
		}
	}
}
