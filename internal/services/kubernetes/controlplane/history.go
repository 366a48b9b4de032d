package controlplane

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// history has the first revision after each restore, by its ID. It is on the volume, which outlives a restore, and in etcd,
// which outlives a volume. The API server cannot address its keys.
type history map[string]int64

const (
	historyFile               = "/restores.json"
	historyPrefix, historyEnd = "/hcp/restores/", "/hcp/restores0"
	// trustKey has the authorities that aggregated APIs trust. The API server would add its own to those of another cluster.
	trustKey = "/registry/configmaps/kube-system/extension-apiserver-authentication"
)

func readHistory(dir string) (history, error) {
	h := history{}
	content, err := os.ReadFile(dir + historyFile)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	return h, cmp.Or(err, json.Unmarshal(content, &h))
}

func (h history) write(dir string) error {
	content, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(dir+historyFile, content, atomicfile.OwnerOnly)
}

func (h history) lastRevision() (last int64) {
	for _, revision := range h {
		last = max(last, revision)
	}
	return last
}

// shareHistory gives etcd and the volume what only the other has.
func (s *spec) shareHistory(ctx context.Context) error {
	var stored struct{ KVs []struct{ Key, Value []byte } }
	keys := object{"key": []byte(historyPrefix), "range_end": []byte(historyEnd)}
	own, err := readHistory(currentDir)
	if err := cmp.Or(err, s.etcd(ctx, "kv/range", keys, &stored)); err != nil {
		return err
	}
	shared := history{}
	for _, kv := range stored.KVs {
		if shared[strings.TrimPrefix(string(kv.Key), historyPrefix)], err = strconv.ParseInt(string(kv.Value), 10, 64); err != nil {
			return err
		}
	}
	for id, revision := range own {
		if shared[id] != 0 {
			continue
		}
		shared[id] = revision
		err := s.etcd(ctx, "kv/txn", object{"success": []object{
			{"request_put": object{"key": []byte(historyPrefix + id), "value": fmt.Append(nil, revision)}},
			{"request_delete_range": object{"key": []byte(trustKey)}},
		}}, nil)
		if err != nil {
			return err
		}
	}
	if maps.Equal(own, shared) {
		return nil
	}
	return shared.write(currentDir)
}
