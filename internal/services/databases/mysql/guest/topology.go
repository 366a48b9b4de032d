package guest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
)

// The keys in etcd. Those below memberKeys are the agents' own, and the others are Vitess's.
const (
	cellKey     = "/vitess/global/cells/" + cell + "/CellInfo"
	keyspaceKey = "/vitess/global/keyspaces/app/Keyspace"
	shardKey    = "/vitess/global/keyspaces/app/shards/0/Shard"
	tabletKeys  = "/vitess/" + cell + "/tablets/"
	memberKeys  = "/vitess/members/"
)

// The numbers of fields in Vitess's topodata.proto.
const (
	primaryAliasField, termStartField = 1, 8 // of Shard
	uidField                          = 2    // of TabletAlias
	mysqlHostField                    = 12   // of Tablet
	durabilityField                   = 8    // of Keyspace
)

// The key of a silent member stays for presenceSeconds, which outlasts isolationTime.
const presenceSeconds, announceEvery = 10, 2 * time.Second

// writerRank is that of a primary that takes writes.
const writerRank = -1

// topology is what a majority of the members agree on.
type topology struct {
	hasCell       bool
	durability    string // empty until the keyspace exists
	primary, term string
	tablets       []string // the members that have ever had data
	// ranks has the members that are present. A replica that serves has a higher one than those that began before it.
	// Any other member has writerRank or 0.
	ranks map[string]int
}

type keyValue struct{ Key, Value []byte }

func parseTopology(keys []keyValue) topology {
	t := topology{ranks: map[string]int{}}
	for _, kv := range keys {
		switch key := string(kv.Key); {
		case key == cellKey:
			t.hasCell = true
		case key == keyspaceKey:
			policy, _ := protowire.ConsumeString(field(kv.Value, durabilityField))
			t.durability = policy
		case key == shardKey:
			alias, _ := protowire.ConsumeBytes(field(kv.Value, primaryAliasField))
			if uid, _ := protowire.ConsumeVarint(field(alias, uidField)); uid > 0 {
				t.primary, t.term = fmt.Sprint("m", uid), fmt.Sprintf("%x", field(kv.Value, termStartField))
			}
		case strings.HasPrefix(key, tabletKeys):
			t.tablets = append(t.tablets, "m"+strings.TrimLeft(strings.TrimPrefix(path.Dir(key), tabletKeys+cell+"-"), "0"))
		case strings.HasPrefix(key, memberKeys):
			t.ranks[path.Base(key)], _ = strconv.Atoi(string(kv.Value)) // Only announce writes it.
		}
	}
	return t
}

// field returns the encoded value of a field of a protobuf message, or nil.
func field(message []byte, wanted protowire.Number) []byte {
	for {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == wanted {
			return message[protowire.SizeTag(number):size]
		}
		message = message[size:]
	}
}

// reader returns the member that has the read endpoint. A replica that returns does not take it, which would end its sessions.
func (t topology) reader() string {
	reader := t.primary
	for _, name := range slices.Sorted(maps.Keys(t.ranks)) {
		if name != t.primary && t.ranks[name] > 0 && (reader == t.primary || t.ranks[name] < t.ranks[reader]) {
			reader = name
		}
	}
	return reader
}

// rank returns that of a member that serves.
func (t topology) rank(name string) int {
	highest := 0
	for _, rank := range t.ranks {
		highest = max(highest, rank)
	}
	return cmp.Or(max(t.ranks[name], 0), highest+1)
}

// readTopology fails without a majority.
func (e *engine) readTopology(ctx context.Context) (topology, error) {
	var answer struct{ KVs []keyValue }
	err := e.callEtcd(ctx, "kv/range", map[string][]byte{"key": []byte("/vitess/"), "range_end": []byte("/vitess0")}, &answer)
	return parseTopology(answer.KVs), err
}

// announce tells the other members for presenceSeconds that this one is there, and how it serves.
func (e *engine) announce(ctx context.Context) error {
	var lease struct{ ID string }
	if err := e.callEtcd(ctx, "lease/grant", map[string]int{"TTL": presenceSeconds}, &lease); err != nil {
		return err
	}
	v, rank := e.current(), 0
	if v.isPrimary() {
		rank = writerRank
	} else if v.isServing() {
		rank = v.topology.rank(v.spec.Member)
	}
	key := map[string]any{"key": []byte(memberKeys + v.spec.Member), "value": fmt.Append(nil, rank), "lease": lease.ID}
	return e.callEtcd(ctx, "kv/put", key, nil)
}

// withdrawServer removes the address of MySQL from the record of a member whose vttablet does not run.
func (e *engine) withdrawServer(ctx context.Context, name string) error {
	key := fmt.Appendf(nil, "%s%s-%010s/Tablet", tabletKeys, cell, serverID(name))
	var answer struct{ KVs []keyValue }
	if err := e.callEtcd(ctx, "kv/range", map[string][]byte{"key": key}, &answer); err != nil || len(answer.KVs) == 0 {
		return err
	}
	// The last value of a field counts.
	record := protowire.AppendString(protowire.AppendTag(answer.KVs[0].Value, mysqlHostField, protowire.BytesType), "")
	return e.callEtcd(ctx, "kv/put", map[string][]byte{"key": key, "value": record}, nil)
}

func (e *engine) callEtcd(ctx context.Context, method string, request, response any) error {
	return etcd.Client{HTTP: e.local}.Call(ctx, "http://"+etcdAddress, method, request, response)
}
