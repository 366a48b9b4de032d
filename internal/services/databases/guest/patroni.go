package guest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

type object = map[string]any

const (
	keyPrefix = "/hcp/postgres/"
	leaderTTL = 20 * time.Second
)

// cluster is what Patroni keeps in etcd.
type cluster struct {
	isInitialized bool
	leader        string
	synchronous   []string // the replicas that have every acknowledged commit
	members       map[string]node

	settings         stamp
	settingsRevision int64
}

type node struct {
	State    string `json:"state"`
	Timeline int    `json:"timeline"`
	Position int64  `json:"xlog_location"`
}

// stamp names the document that Patroni's settings came from.
type stamp struct {
	Generation int64 `json:"hcp_generation"`
}

// readCluster is linearizable, so it succeeds only if this member's etcd is part of a quorum.
func (s *spec) readCluster(ctx context.Context) (cluster, error) {
	var found struct {
		KVs []struct {
			Key, Value []byte
			Revision   int64 `json:"mod_revision,string"`
		}
	}
	everything := object{"key": []byte(keyPrefix), "range_end": []byte(keyPrefix + "\xff")}
	if err := s.client.Call(ctx, etcd.Local, "kv/range", everything, &found); err != nil {
		return cluster{}, fmt.Errorf("waiting for a majority of the members: %w", err)
	}
	c := cluster{members: map[string]node{}}
	var errs []error
	for _, kv := range found.KVs {
		switch key, name, _ := strings.Cut(strings.TrimPrefix(string(kv.Key), keyPrefix), "/"); key {
		case "initialize":
			c.isInitialized = true
		case "leader":
			c.leader = string(kv.Value)
		case "config":
			c.settingsRevision = kv.Revision
			errs = append(errs, json.Unmarshal(kv.Value, &c.settings))
		case "sync":
			var sync struct {
				Names string `json:"sync_standby"`
			}
			errs = append(errs, json.Unmarshal(kv.Value, &sync))
			c.synchronous = strings.FieldsFunc(sync.Names, func(r rune) bool { return r == ',' })
		case "members":
			var m node
			errs = append(errs, json.Unmarshal(kv.Value, &m))
			c.members[name] = m
		}
	}
	return c, errors.Join(errs...)
}

// reader returns the member that serves the read endpoint.
func (c cluster) reader(isSynchronous bool) string {
	for _, name := range slices.Sorted(maps.Keys(c.members)) {
		m := c.members[name]
		isCurrent := m.Timeline >= c.members[c.leader].Timeline
		if isSynchronous {
			isCurrent = slices.Contains(c.synchronous, name)
		}
		if name != c.leader && m.State == "running" && isCurrent {
			return name
		}
	}
	return c.leader
}

func patroniSettings(s *spec, c cluster, disk int64) object {
	parameters := sharedParameters(s)
	// Patroni drops the slot of an absent member, so this is what a replica can catch up from after a reboot.
	parameters["wal_keep_size"] = megabytes(min(max(disk/20, 128*mib), 8*gib))
	// The target of a switchover must be synchronous, or it could be promoted before it has the last commit.
	// Patroni cannot be told which replica to pick, so commits wait for all unless it has picked the target.
	isSwitching, synchronous := false, 1
	for _, task := range s.Tasks {
		if task.Type != contract.TaskSwitchover || task.Target == c.leader {
			continue
		}
		isSwitching = true
		if !slices.Equal(c.synchronous, []string{task.Target}) {
			synchronous = max(len(s.Peers)-1, 1)
		}
	}
	// Patroni applies this limit even to a synchronous replica, which has every commit however far a bulk load is ahead.
	// An asynchronous group that has lost its primary keeps it.
	allowedLag := int64(maxLag)
	if s.IsSynchronous && (c.leader != "" || len(c.synchronous) > 0) {
		allowedLag = math.MaxInt64
	}
	return object{
		"hcp_generation":          s.Generation,
		"ttl":                     leaderTTL.Seconds(),
		"loop_wait":               2,
		"retry_timeout":           8,
		"primary_start_timeout":   leaderTTL.Seconds(),
		"maximum_lag_on_failover": allowedLag,
		"failsafe_mode":           s.IsSingle(),
		"synchronous_mode":        s.IsSynchronous || isSwitching,
		"synchronous_mode_strict": s.IsSynchronous,
		"synchronous_node_count":  synchronous,
		"postgresql":              object{"parameters": parameters},
	}
}

// shareSettings gives Patroni the settings of the whole group, unless it has those of the same or a newer document.
func (r *role) shareSettings(ctx context.Context, s *spec) error {
	c, err := s.readCluster(ctx)
	if err != nil || c.settings.Generation >= s.Generation {
		return err
	}
	disk, _, err := member.DiskSpace()
	if err != nil {
		return err
	}
	value, err := json.Marshal(patroniSettings(s, c, disk))
	if err != nil {
		return err
	}
	key := []byte(keyPrefix + "config")
	var result struct{ Succeeded bool }
	err = s.client.Call(ctx, etcd.Local, "kv/txn", object{
		"compare": []object{{"key": key, "target": "MOD", "mod_revision": c.settingsRevision}},
		"success": []object{{"request_put": object{"key": key, "value": value}}},
	}, &result)
	if err != nil || result.Succeeded {
		return err
	}
	return r.shareSettings(ctx, s)
}

// isKnownToPatroni reports whether a restart would use the document's shared parameters.
func (s *spec) isKnownToPatroni() (bool, error) {
	saved, err := os.ReadFile(dataDir + "/patroni.dynamic.json")
	if err != nil {
		return false, fmt.Errorf("waiting for Patroni: %w", err)
	}
	var loaded stamp
	err = json.Unmarshal(saved, &loaded)
	return loaded.Generation >= s.Generation, err
}

func (s *spec) patroni(ctx context.Context, action string, request object) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	return s.client.Post(ctx, "https://127.0.0.1:8008/"+action, request, nil)
}

var walRemoved = regexp.MustCompile(`(?m)^\[\d+\] FATAL: +could not receive data from WAL stream: .* has already been removed$`)

// recopyIfStranded copies the primary again if that has just refused this replica the WAL that it needs.
func (s *spec) recopyIfStranded(ctx context.Context) error {
	recent, err := member.Run(ctx, "journalctl", "--unit="+patroniUnit, "--since=-6s", "--lines=200", "--output=cat")
	if err != nil || !walRemoved.Match(recent) {
		return err
	}
	return s.patroni(ctx, "reinitialize", object{"force": true})
}

// fence ends a primary that Patroni should have demoted. systemd starts the unit again.
func (r *role) fence(ctx context.Context) error {
	r.log.Warn("killing PostgreSQL, which is a primary without the leader key")
	return member.Systemctl(ctx, "kill", "--signal=KILL", patroniUnit)
}
