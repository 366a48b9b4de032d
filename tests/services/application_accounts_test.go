package services_test

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// amounts are by the name of a quota or a meter, and leave out those that are zero.
type amounts map[string]float64

// checkAccounts compares the quota with what the hypervisor has, and the usage of a quiet second with the quota.
func (a *application) checkAccounts(t *testing.T) {
	list, err := a.hypervisor.List(t.Context())
	must(t, err)
	actual := amounts{"volumes": float64(len(list.Volumes))}
	for _, m := range a.machinesOnHypervisor(t) {
		actual["vms"]++
		actual["vcpus"] += float64(m.VCPUs)
		actual["memory_mib"] += float64(m.MemoryMiB)
	}
	quota, usage := a.usedQuota(t), a.usageOfASecond(t)
	t.Logf("the quota has %v, and the usage %v", quota, usage)
	for name, want := range actual {
		equal(t, "the quota "+name, quota[name], want)
	}
	for _, name := range []string{
		"vms", "vcpus", "memory_mib", "storage_gib", "vpcs", "subnets", "floating_ips", "buckets", "bucket_gib", "databases",
		"http_load_balancers", "container_services", "queue_mib",
	} {
		if quota[name] == 0 || usage[name] != quota[name] {
			t.Errorf("%s: the usage is %v, and the quota %v", name, usage[name], quota[name])
		}
	}
	equal(t, "the quota's drift", a.hcpctl(t, "quota verify --jq .drift"), "0")
}

func (a *application) checkNothingIsLeft(t *testing.T, before []string) {
	if now := a.providerObjects(t); !slices.Equal(now, before) {
		t.Errorf("the providers have %q, and had %q before", now, before)
	}
	if quota := a.usedQuota(t); len(quota) > 0 {
		t.Errorf("the quota still has %v", quota)
	}
	if usage := a.usageOfASecond(t); len(usage) > 0 {
		t.Errorf("the project is still charged for %v", usage)
	}
}

func (a *application) machinesOnHypervisor(t *testing.T) []simapi.ListedEntry {
	list, err := a.hypervisor.List(t.Context())
	must(t, err)
	return slices.DeleteFunc(list.Machines, func(m simapi.ListedEntry) bool { return !m.Ours })
}

// ownerOfAllBuckets is created with the first bucket, and belongs to the installation. The users of keys have longer names.
var ownerOfAllBuckets = regexp.MustCompile(`^user hcp-[0-9a-f]{12}$`)

// providerObjects asks the hypervisor, OVN and Ceph themselves.
func (a *application) providerObjects(t *testing.T) (all []string) {
	add := func(kind string, names ...string) {
		for _, name := range names {
			all = append(all, kind+" "+name)
		}
	}
	list, err := a.hypervisor.List(t.Context())
	must(t, err)
	for _, m := range list.Machines {
		add("VM", m.Name)
	}
	for _, v := range list.Volumes {
		add("volume", v.ID)
	}
	for _, table := range []string{
		"Logical_Switch", "Logical_Switch_Port", "Logical_Router", "Logical_Router_Port", "Logical_Router_Static_Route",
		"Logical_Router_Policy", "NAT", "Load_Balancer", "Port_Group", "Address_Set", "ACL", "DHCP_Options", "DNS", "QoS",
	} {
		rows := a.ovn.Exec(t, "outside", "ovn-nbctl", "--format=csv", "--no-headings", "--columns=_uuid,external_ids", "list", table)
		add(table, slices.Collect(strings.Lines(rows))...)
	}
	for _, kind := range []string{"bucket", "user"} {
		names := a.ceph.Exec(t, "radosgw-admin", kind, "list")
		add(kind, strings.FieldsFunc(names, func(r rune) bool { return strings.ContainsRune("[]\", \n", r) })...)
	}
	slices.Sort(all)
	return slices.DeleteFunc(all, ownerOfAllBuckets.MatchString)
}

func (a *application) usedQuota(t *testing.T) amounts {
	var quota v1.Quota
	must(t, a.P.Get("/quota").Into(&quota))
	var bySubject []amounts
	for _, subject := range quota.Subjects {
		used := amounts{}
		for _, line := range subject.Lines {
			if line.Used != 0 {
				used[string(line.Resource)] = float64(line.Used)
			}
		}
		bySubject = append(bySubject, used)
		if !maps.Equal(used, bySubject[0]) {
			t.Errorf("the %s has used %v, and the %s %v", subject.Scope, used, quota.Subjects[0].Scope, bySubject[0])
		}
	}
	return bySubject[0]
}

// usageOfASecond returns the usage of the next second, in which each amount adds as much as it is.
func (a *application) usageOfASecond(t *testing.T) amounts {
	from := time.Now().UTC().Truncate(time.Millisecond)
	to := from.Add(time.Second)
	query := url.Values{"from": {from.Format(time.RFC3339Nano)}, "to": {to.Format(time.RFC3339Nano)}}
	var report v1.UsageReport
	await(t, "the second is metered", func() bool {
		report = v1.UsageReport{}
		must(t, a.P.Get("/usage?"+query.Encode()).Into(&report))
		return !report.MeteredThrough.Before(to)
	})
	usage := amounts{}
	for _, group := range report.Items {
		for _, q := range group.Quantities {
			quantity, err := strconv.ParseFloat(q.Quantity, 64)
			must(t, err)
			usage[string(q.Meter)] += quantity
		}
	}
	return usage
}
