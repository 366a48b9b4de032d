package compat

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// growingList matches the lists that may gain items, either when hcpd starts or in a later release.
var growingList = regexp.MustCompile(`(/(audit|history|roles|role-bindings|intervals)(\?.*)?\.items|(/roles|/whoami).*\.actions|\.lines)$`)

// observedKinds have conditions that hcpd derives again when it starts on a copy: from the restore, or from service VMs.
func observedKinds() []string {
	return []string{
		"queue", "topic", "topic-subscription", "database", "database-user", "logical-database", "database-archive",
		"k8s-cluster", "node-pool", "k8s-archive", "http-load-balancer", "container-environment", "container-service", "function",
		"http-route", "http-target", "certificate", "cache-policy", "waf-policy", "vpn-gateway", "vpn-peer", "share",
	}
}

// ignoredFields returns the fields of a recorded object that are not compared, because they are
// prose or because opening the store changes them.
func ignoredFields(object map[string]any) []string {
	ignored := []string{"text", "hint", "observed_at", "last_seen", "metered_through"}
	switch {
	case object["driver"] != nil: // The check connects the cluster to a new hypervisor process.
		return append(ignored, "endpoint", "info", "reachability", "updated_at")
	case strings.HasPrefix(text(object, "version"), "restic "): // This is the health of a backup target, with the installed restic.
		return append(ignored, "version")
	case object["state"] == "healthy" && object["version"] == "simulated": // A simulated provider starts empty, and is filled again.
		return append(ignored, "since")
	case object["self_service"] != nil: // A restore turns it off.
		return append(ignored, "self_service")
	case object["kind"] == "budget": // The VMs have run for ten more minutes.
		return append(ignored, "spent", "forecast", "incomplete", "updated_at")
	case object["kind"] == "alarm": // It is evaluated again, at first without samples.
		return append(ignored, "phase", "since", "message", "conditions", "updated_at")
	case slices.Contains(observedKinds(), text(object, "kind")):
		return append(ignored, "conditions", "updated_at")
	case object["observed_generation"] != nil: // Observing a resource sets this time too. Its generation shows a change of its fields.
		return append(ignored, "updated_at")
	case object["name"] == "unfinished": // hcpd takes up the job of this VM when it starts.
		return append(ignored, "updated_at")
	case object["name"] == "start" && object["finished_at"] == nil:
		return append(ignored, "attempts")
	case field(object, "target.name") == "unfinished":
		return append(ignored, "trail")
	}
	return ignored
}

// differences lists where got departs from the recorded value want. Objects may gain fields.
func differences(path string, want, got any) (found []string) {
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			ignored := ignoredFields(want)
			for _, key := range slices.Sorted(maps.Keys(want)) {
				if !slices.Contains(ignored, key) {
					found = append(found, differences(path+"."+key, want[key], got[key])...)
				}
			}
			return found
		}
	case []any:
		list, ok := got.([]any)
		if growingList.MatchString(path) {
			recorded := map[string]bool{}
			for _, item := range want {
				recorded[identity(item)] = true
			}
			list = slices.DeleteFunc(slices.Clone(list), func(item any) bool { return !recorded[identity(item)] })
		}
		if unorderedList.MatchString(path) {
			byIdentity := func(a, b any) int { return cmp.Compare(identity(a), identity(b)) }
			want, list = slices.SortedFunc(slices.Values(want), byIdentity), slices.SortedFunc(slices.Values(list), byIdentity)
		}
		if ok && len(list) != len(want) {
			return []string{fmt.Sprintf("%s: recorded %d items, got %d", path, len(want), len(list))}
		}
		if ok {
			for i := range want {
				found = append(found, differences(fmt.Sprintf("%s.%d", path, i), want[i], list[i])...)
			}
			return found
		}
	default:
		if want == got {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s: recorded %v, got %v", path, want, got)}
}

// unorderedList matches the lines of a quota and the lists of a graph. They follow the kinds, whose order is not documented.
var unorderedList = regexp.MustCompile(`(\.lines|/graph\.(nodes|edges))$`)

func identity(item any) string {
	return fmt.Sprint(cmp.Or(field(item, "id"), field(item, "name"), field(item, "resource"), item))
}

func TestDifferences(t *testing.T) {
	for _, c := range []struct {
		want, got string
		count     int
	}{
		{`{"a": 1, "hint": "x"}`, `{"a": 1, "hint": "y", "b": 2}`, 0},
		{`{"a": 1, "b": {"c": true}}`, `{"b": {"c": false}}`, 2},
		{`{"a": [], "b": {}, "c": "x"}`, `{"a": null, "b": [], "c": {}}`, 3},
		{`{"state": "healthy", "version": "restic 0.14.0"}`, `{"state": "healthy", "version": "restic 0.18.0"}`, 0},
		{`{"state": "healthy", "version": "restic 0.14.0"}`, `{"state": "unreachable"}`, 1},
		{`{"version": "1"}`, `{"version": "2"}`, 1},
		{`{"vms": [1]}`, `{"vms": [1, 1]}`, 1},
		{`{"lines": [{"id": "a"}]}`, `{"lines": [{"id": "b"}, {"id": "a"}]}`, 0},
		{`{"lines": [{"id": "a"}]}`, `{"lines": [{"id": "b"}]}`, 1},
		{`{"lines": [{"id": "a", "used": 1}]}`, `{"lines": [{"id": "a", "used": 2}]}`, 1},
	} {
		if found := differences("", decode(t, []byte(c.want)), decode(t, []byte(c.got))); len(found) != c.count {
			t.Errorf("%s against %s: got %q, want %d differences", c.got, c.want, found, c.count)
		}
	}
}
