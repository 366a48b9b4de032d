package controllers

import (
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	boundVolume = `metadata: {name: pv, finalizers: [` + finalizer + `]}, status: {phase: Bound}, spec: {
		csi: {driver: ` + k8s.Driver + `, volumeHandle: vol}, claimRef: {namespace: a, name: data, uid: u},
		persistentVolumeReclaimPolicy: Delete}`
	boundClaim = `metadata: {namespace: a, name: data, uid: u}, spec: {volumeName: pv}, status: {phase: Bound}`
	deleting   = `metadata: {deletionTimestamp: "2030-01-01T12:00:00Z"}`
	released   = `status: {phase: Released}`
)

func withVolume(holder, layer string) input {
	in := steady("n1", "n2")
	in.config.Cloud.Volumes = map[string]k8s.Volume{"vol": {SizeGiB: 1, Node: holder, Serial: "s"}}
	in.volumes = []persistentVolume{parse[persistentVolume](boundVolume, layer)}
	return in
}

func TestOnlyAnUnwantedVolumeIsReleased(t *testing.T) {
	const retain = `spec: {persistentVolumeReclaimPolicy: Retain}`
	retained := []string{"VolumeRetained", "Policy:Retain"}
	for name, c := range map[string]struct {
		volume, restore string
		claims, twins   []string
		want            bool
		writes          []string
	}{
		"released":                 {volume: released, want: true},
		"released and deleted":     {volume: released + "," + deleting, want: true},
		"retained":                 {volume: released + "," + retain},
		"retained and deleted":     {volume: released + "," + retain + "," + deleting, writes: []string{"finalizers:null"}},
		"deleted before its claim": {volume: deleting, claims: []string{""}},
		"its claim still exists":   {volume: released, claims: []string{""}},
		"a new claim names it":     {volume: released, claims: []string{"metadata: {uid: new}"}, writes: retained},
		"two with one handle":      {volume: released, twins: []string{"metadata: {name: twin}"}, writes: retained},
		"released in a backup":     {volume: released, restore: "r", writes: retained},
		"terminating in a backup":  {restore: "r", claims: []string{deleting}},
		"alive after a restore":    {restore: "r", claims: []string{""}, writes: []string{restoreAnnotation + ":r"}},
		"released after a restore": {volume: released + ", metadata: {annotations: {" + restoreAnnotation + ": r}}", restore: "r", want: true},
		"gone from the cloud":      {volume: released + ", spec: {csi: {volumeHandle: gone}}", writes: []string{"delete PersistentVolume"}},
		"of another driver":        {volume: released + ", spec: {csi: {driver: other}}"},
	} {
		t.Run(name, func(t *testing.T) {
			in := withVolume("", c.volume)
			in.restore = c.restore
			for _, layer := range c.claims {
				in.claims = append(in.claims, parse[claim](boundClaim, layer))
			}
			for _, layer := range c.twins {
				in.volumes = append(in.volumes, parse[persistentVolume](boundVolume, layer))
			}
			p := newPlan(in)
			expect(t, p.report.Demands.Volumes["vol"].IsReleased, c.want)
			expectWrites(t, p, c.writes...)
		})
	}
}

func TestAClaimWithoutItsVolumeIsReported(t *testing.T) {
	in := withVolume("", "")
	in.claims = []claim{parse[claim](boundClaim)}
	expect(t, newPlan(in).report.UnknownVolume, "")
	in.config.Cloud.Volumes = nil
	expect(t, newPlan(in).report.UnknownVolume, "vol")
}

func attachmentTo(name, layer string) attachment {
	return parse[attachment](`metadata: {finalizers: [`+finalizer+`]},
		spec: {attacher: `+k8s.Driver+`, nodeName: `+name+`, source: {persistentVolumeName: pv}}`, layer)
}

func mount(in *input) { in.nodes[0].Status.VolumesInUse = []string{mountName(k8s.Driver, "vol")} }

func TestAVolumeStaysWhereItMayBeMounted(t *testing.T) {
	for name, change := range map[string]func(*input){
		"mounted":                mount,
		"an unanswered probe":    func(in *input) { in.nodes[0].Status.VolumesInUse = []string{mountProbe} },
		"a node not in a backup": func(in *input) { in.nodes = in.nodes[1:] },
	} {
		t.Run(name, func(t *testing.T) {
			in := withVolume("n1", released)
			in.attachments = []attachment{attachmentTo("n2", "status: {attached: true}")}
			change(&in)
			p := newPlan(in)
			expect(t, p.report.Demands.Volumes["vol"], k8s.VolumeUse{Node: "n1"})
			expectWrites(t, p, "attached:false")

			delete(in.config.Pools["p"].Nodes, "n1")
			expect(t, newPlan(in).report.Demands.Volumes["vol"].Node, "")
		})
	}
}

func TestTheMountsInABackupAreProbed(t *testing.T) {
	in := withVolume("n1", "")
	in.restore = "r"
	p := newPlan(in)
	expect(t, p.report.Demands.Volumes["vol"].Node, "n1")
	expectWrites(t, p, mountProbe)
}

func TestAVolumeIsAttachedToOneOfTwoNodes(t *testing.T) {
	in := withVolume("n2", "")
	in.attachments = []attachment{attachmentTo("n1", ""), attachmentTo("n2", "")}
	expectWrites(t, newPlan(in), "in use on node n2", "attached:true,attachmentMetadata:{serial:s}")
}

func TestADetachEndsAlthoughThePodHasReturned(t *testing.T) {
	in := withVolume("n1", "")
	in.attachments = []attachment{attachmentTo("n1", deleting)}
	in.last = newPlan(in).next
	mount(&in)
	expect(t, newPlan(in).report.Demands.Volumes["vol"].Node, "")
	expectWrites(t, newPlan(in))
	in.config.Cloud.Volumes["vol"] = k8s.Volume{}
	expectWrites(t, newPlan(in), "finalizers:null")
}

func TestAnExpansionGoesToTheKubeletUntilItSucceeds(t *testing.T) {
	for phase, want := range map[string][]string{
		`""`:                   {"NodeResizePending"},
		"NodeResizeInProgress": nil,
		"NodeResizeInfeasible": {"NodeResizePending"},
	} {
		in := withVolume("", `spec: {capacity: {storage: 2Gi}}`)
		in.config.Cloud.Volumes["vol"] = k8s.Volume{SizeGiB: 2}
		in.claims = []claim{parse[claim](boundClaim, `spec: {resources: {requests: {storage: 1500Mi}}},
			status: {capacity: {storage: 1Gi}, allocatedResourceStatuses: {storage: `+phase+`}}`)}
		expectWrites(t, newPlan(in), want...)
	}
}

func TestRefusedClaims(t *testing.T) {
	const waiting = `metadata: {uid: u, annotations: {volume.kubernetes.io/storage-provisioner: ` + k8s.Driver + `}}`
	for change, want := range map[string]string{
		`spec: {accessModes: [ReadWriteMany]}`: "one node at a time",
		`spec: {dataSource: {name: other}}`:    "data sources",
		`spec: {storageClassName: typo}`:       "unknown parameter",
		``:                                     "limit of 250 volumes",
	} {
		in := withVolume("", "")
		for i := range k8s.MaxVolumes - 1 {
			in.config.Cloud.Volumes[fmt.Sprint(i)] = k8s.Volume{}
		}
		in.classes = []storageClass{
			{Provisioner: k8s.Driver},
			{Provisioner: k8s.Driver, meta: meta{Name: "typo"}, Parameters: map[string]string{"class": "fast"}},
		}
		in.claims = []claim{parse[claim](waiting, change)}
		p := newPlan(in)
		expect(t, len(p.report.Demands.Claims), 0)
		expectWrites(t, p, want)
	}
}
