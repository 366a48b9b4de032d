package controllers

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	defaultClass           = "hcp"
	defaultClassAnnotation = "storageclass.kubernetes.io/is-default-class"
	// generationAnnotation is on the CSIDriver, and has GENERATION/RESTORE of the last plan.
	generationAnnotation = "hcp.lotuscloud/generation"
)

// checkGeneration stops a new leader that has missed a document. It would remove the nodes and add-ons added since.
func (in *input) checkGeneration() error {
	number, restore, _ := strings.Cut(byKey(in.drivers)[k8s.Driver].Annotations[generationAnnotation], "/")
	if used, _ := strconv.ParseInt(number, 10, 64); used > in.generation && restore == in.restore {
		return fmt.Errorf("the leader has configuration %d, but the annotation %s of CSIDriver %s requires %d",
			in.generation, generationAnnotation, k8s.Driver, used)
	}
	return nil
}

// planBase keeps the objects that every cluster has.
func (p *plan) planBase() {
	p.bind("hcp:admins", "cluster-admin", k8s.GroupAdmins)
	p.bind("hcp:editors", "edit", k8s.GroupEditors)
	p.bind("hcp:viewers", "view", k8s.GroupViewers)
	p.grant("hcp:infrastructure-viewer", []string{k8s.GroupEditors, k8s.GroupViewers},
		reading("", "nodes", "persistentvolumes"), reading("storage.k8s.io", "storageclasses"))

	p.bind("hcp:node-bootstrapper", "system:node-bootstrapper", "system:bootstrappers")
	// kube-proxy, CoreDNS and the pod routes use the kubelet's certificate.
	p.bind("hcp:node-proxier", "system:node-proxier", "system:nodes")
	p.grant("hcp:node-dns", []string{"system:nodes"}, reading("", "namespaces"))
	p.requirePortNumbers()

	p.apply(baseLane, csiDrivers, meta{Name: k8s.Driver}, fields{
		"metadata": fields{"annotations": fields{generationAnnotation: fmt.Sprint(p.generation, "/", p.restore)}},
		"spec":     fields{"attachRequired": true, "fsGroupPolicy": "File"},
	})
	if _, exists := byKey(p.classes)[defaultClass]; exists {
		return // The tenant may have changed it.
	}
	hasDefault := slices.ContainsFunc(p.classes, func(c storageClass) bool { return c.Annotations[defaultClassAnnotation] == "true" })
	p.apply(baseLane, storageClasses, meta{Name: defaultClass}, fields{
		"metadata":             fields{"annotations": fields{defaultClassAnnotation: strconv.FormatBool(!hasDefault)}},
		"provisioner":          k8s.Driver,
		"volumeBindingMode":    "WaitForFirstConsumer",
		"allowVolumeExpansion": true,
	})
}

// requirePortNumbers refuses the EndpointSlices on which the CoreDNS of every node would crash.
func (p *plan) requirePortNumbers() {
	m := meta{Name: "hcp-endpoint-ports"}
	p.apply(baseLane, policies, m, fields{"spec": fields{
		"matchConstraints": fields{"resourceRules": []fields{{
			"apiGroups":   []string{"discovery.k8s.io"},
			"apiVersions": []string{"v1"},
			"operations":  []string{"CREATE", "UPDATE"},
			"resources":   []string{endpointSlices.plural},
		}}},
		"validations": []fields{{
			"expression": "!has(object.ports) || dyn(object.ports) == null || object.ports.all(p, has(p.port))",
			"message":    "the cluster DNS needs a number for each port of an EndpointSlice",
		}},
	}})
	p.apply(baseLane, policyBindings, m, fields{"spec": fields{"policyName": m.Name, "validationActions": []string{"Deny"}}})
}

func (p *plan) grant(name string, groups []string, rules ...fields) {
	p.apply(baseLane, roles, meta{Name: name}, fields{"rules": rules})
	p.bind(name, name, groups...)
}

func (p *plan) bind(name, role string, groups ...string) {
	const rbac = "rbac.authorization.k8s.io"
	var subjects []fields
	for _, group := range groups {
		subjects = append(subjects, fields{"apiGroup": rbac, "kind": "Group", "name": group})
	}
	p.apply(baseLane, bindings, meta{Name: name}, fields{
		"roleRef":  fields{"apiGroup": rbac, "kind": roles.name, "name": role},
		"subjects": subjects,
	})
}

func reading(apiGroup string, plurals ...string) fields {
	return fields{"apiGroups": []string{apiGroup}, "resources": plurals, "verbs": []string{"get", "list", "watch"}}
}
