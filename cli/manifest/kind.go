package manifest

import "slices"

// kind is all that is known about one kind of document.
type kind struct {
	name string
	doc  string
	spec func() any // a new, empty spec
	// plan says what is to be done about one document.
	plan func(w *World, d Document) Change
	// remove says what a delete of the document does.
	remove func(w *World, d Document) Change
	// ofOps: an operator's token is needed; else it lives in a project.
	ofOps  bool
	labels bool // it has some
	isCopy bool // see v1.Kind.CopyOf
}

// builtInKinds are in the order in which they are made: what others need is first.
func builtInKinds() []kind {
	return []kind{
		{name: "Org", doc: "An organization", spec: func() any { return &Org{} }, plan: planOrg, remove: removeOrg, ofOps: true},
		{name: "Project", doc: "A project in an organization", spec: func() any { return &Project{} }, plan: planProject, remove: removeProject, ofOps: true},
		{name: "RoleBinding", doc: "A role granted to a subject", spec: func() any { return &RoleBinding{} }, plan: planBinding, remove: removeBinding, ofOps: true},
		{name: "Quota", doc: "Resource limits for an organization, project or user", spec: func() any { return &Quota{} }, plan: planQuota, remove: removeQuota, ofOps: true},
		{name: "Flavor", doc: "A VM size that tenants can choose", spec: func() any { return &Flavor{} }, plan: planFlavor, remove: removeFlavor, ofOps: true},
		{name: "Zone", doc: "A group of clusters that tenants can place VMs in", spec: func() any { return &Zone{} }, plan: planZone, remove: removeZone, ofOps: true},
		{name: "Network", doc: "A network that VMs in a zone can attach to", spec: func() any { return &Network{} }, plan: planNetwork, remove: removeNetwork, ofOps: true},
		{name: "PlacementGroup", doc: "An affinity or anti-affinity group of VMs", spec: func() any { return &PlacementGroup{} }, plan: planGroup, remove: removeGroup},
		{name: "VM", doc: "A virtual machine", spec: func() any { return &VM{} }, plan: planVM, remove: removeVM, labels: true},
		{name: "Volume", doc: "A data volume of a VM", spec: func() any { return &Volume{} }, plan: planVolume, remove: removeVolume},
		{name: kindIndependentVolume, doc: "A volume that belongs to no VM, and survives the replacement of one", labels: true,
			spec: func() any { return &IndependentVolume{} }, plan: planIndependentVolume, remove: removeIndependentVolume},
		{name: kindVolumeAttachment, doc: "The attachment of the independent volume with the same name to a VM",
			spec: func() any { return &VolumeAttachment{} }, plan: planAttachment, remove: removeAttachment},
	}
}

func kindNamed(all []kind, name string) (kind, bool) {
	i := slices.IndexFunc(all, func(k kind) bool { return k.name == name })
	if i < 0 {
		return kind{}, false
	}
	return all[i], true
}

func builtInRank(name string) int {
	return slices.IndexFunc(builtInKinds(), func(k kind) bool { return k.name == name })
}

func (d Document) kind() (kind, bool) {
	if spec, ok := d.Spec.(*Resource); ok {
		return spec.kind(), true
	}
	return kindNamed(builtInKinds(), d.Kind)
}

// InProject reports whether the document's resource belongs to a project. The others are operator resources.
func (d Document) InProject() bool {
	k, known := d.kind()
	return known && !k.ofOps
}
