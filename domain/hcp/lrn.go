package hcp

import (
	"fmt"
	"slices"
	"strings"
)

// LRN names one resource of LotusCloud in the whole world:
//
//	lrn:lotuscloud:{service}:{region}:{project}:{type}/{id}
//
// It is accepted wherever an id is. Region and project may be empty for
// resources that have none (an image, a cluster).
type LRN struct {
	Service string // such as compute or network
	Region  string
	Project ProjectID
	Type    string // vm, job, image, flavor, zone, cluster, org, project
	ID      string
}

const lrnPrefix = "lrn:lotuscloud:"

// ServiceCompute is the service of VMs and the catalog. It is also in the LRNs that HCP emits for the legacy types.
const ServiceCompute = "compute"

// legacyServices has the service of each type that was released before LRNs had services. The list is closed.
var legacyServices = map[string][]string{
	ServiceCompute: {"vm", "snapshot", "console", "job", "bulk", "image", "flavor", "zone", "cluster", "gpu-pool", "placement-group",
		"reservation", "ssh-key", "org", "project", "policy", "freeze", "provider", "subscription", "event-consumer",
		"host-drain", "cluster-verification"},
	"network": {"network", "ip-pool", "vpc", "subnet", "security-group", "security-group-rule", "load-balancer", "floating-ip",
		"dns-zone", "dns-record"},
	"storage": {"volume", "volume-snapshot", "bucket", "storage-key", "backup", "backup-schedule", "repository-check"},
}

// LegacyLRNService returns the service of a type that was released before LRNs had services. Events and Terraform
// states contain the LRNs of such types, so HCP keeps emitting them with the service compute.
func LegacyLRNService(typ string) (service string, isLegacy bool) {
	for service, types := range legacyServices {
		if slices.Contains(types, typ) {
			return service, true
		}
	}
	return "", false
}

func (l LRN) String() string {
	return lrnPrefix + l.Service + ":" + l.Region + ":" + string(l.Project) + ":" + l.Type + "/" + l.ID
}

// Kind returns the kind of the resource. That is the type, unless the kind has several: postgres/database_... is a database.
// A kind that is named after its service may leave that out: cluster/k8scluster_... in the service k8s is a k8s-cluster.
// The services that have legacy types have no such kinds.
func (l LRN) Kind() string {
	prefix, _, isID := splitID(l.ID)
	if qualified := l.Service + "-" + l.Type; isID && l.Service != "" && l.Type != "" && legacyServices[l.Service] == nil &&
		prefix == IDKindOf(qualified) {
		return qualified
	}
	_, isLegacy := LegacyLRNService(l.Type)
	if !isID || idKinds[prefix] || prefix == IDKindOf(l.Type) || l.Type == "" || isLegacy || legacyServices[l.Service] != nil {
		return l.Type
	}
	return string(prefix)
}

// lrnTypes maps the type word of an LRN to the kind of id it must carry.
var lrnTypes = map[string]IDKind{
	"vm": KindVM, "job": KindJob, "image": KindImage, "flavor": KindFlavor, "zone": KindZone,
	"cluster": KindCluster, "org": KindOrg, "project": KindProject,
	"placement-group": KindPlacementGroup, "network": KindNetwork, "bulk": KindBulk, "reservation": KindReservation,
	"policy": KindPolicy, "freeze": KindFreeze, "volume": KindVolume, "gpu-pool": KindGPUPool,
	"provider": KindProvider, "ip-pool": KindIPPool,
	"key": "vaultkey", // The prefix key belongs to access keys.
}

// LooksLikeLRN reports whether s means to be an LRN, well-formed or not.
func LooksLikeLRN(s string) bool { return strings.HasPrefix(s, "lrn:") }

// ParseLRN is strict; the error is INVALID_REQUEST and says which part is wrong.
func ParseLRN(s string) (LRN, error) {
	bad := func(why string) (LRN, error) {
		return LRN{}, Errorf(CodeInvalidRequest, "malformed_lrn", "the LRN is malformed: %s", why).
			WithHint("an LRN looks like lrn:lotuscloud:compute:region:project:vm/vm_...")
	}
	rest, ok := strings.CutPrefix(s, lrnPrefix)
	if !ok {
		return bad("it must begin with " + lrnPrefix)
	}
	parts := strings.SplitN(rest, ":", 4)
	if len(parts) != 4 {
		return bad("it must have six parts separated by colons")
	}
	typ, id, ok := strings.Cut(parts[3], "/")
	if !ok {
		return bad("its last part must be type/id")
	}
	l := LRN{Service: parts[0], Region: parts[1], Project: ProjectID(parts[2]), Type: typ, ID: id}
	kind := IDKindOf(l.Kind())
	if _, known := lrnTypes[typ]; !known && (idKinds[kind] || !IsID(kind, id)) {
		return bad("its type is unknown")
	}
	if !IsID(kind, id) {
		return bad(fmt.Sprintf("its ID is not a %s ID", typ))
	}
	if parts[2] != "" && !IsID(KindProject, parts[2]) {
		return bad("its project is not a project ID")
	}
	return l, nil
}

// LRNOfVM and its siblings build the LRN of a resource.
func LRNOfVM(region string, project ProjectID, id VMID) string {
	return LRN{ServiceCompute, region, project, "vm", string(id)}.String()
}

func LRNOfJob(region string, project ProjectID, id JobID) string {
	return LRN{ServiceCompute, region, project, "job", string(id)}.String()
}

// LRNOf is the LRN of a resource that belongs to no region or project.
func LRNOf(typ, id string) string { return LRN{ServiceCompute, "", "", typ, id}.String() }
