package controllers

import (
	"maps"
	"slices"
	"strconv"
)

const hostnameLabel = "kubernetes.io/hostname"

var cordonTaint = taint{Key: "node.kubernetes.io/unschedulable", Effect: "NoSchedule"}

type pod struct {
	meta `json:"metadata"`
	Spec struct {
		NodeName                   string
		Containers, InitContainers []container
		Resources                  struct{ Requests resources }
		Overhead                   resources
		Volumes                    []podVolume

		NodeSelector              map[string]string
		Tolerations               []toleration
		TopologySpreadConstraints []struct{ WhenUnsatisfiable string }
		Affinity                  struct {
			NodeAffinity                 required[struct{ NodeSelectorTerms []nodeTerm }]
			PodAffinity, PodAntiAffinity required[[]podTerm]
		}
	}
	Status struct {
		Conditions        conditions
		NominatedNodeName string
	}
}

type container struct {
	RestartPolicy string
	Resources     struct{ Requests resources }
	Ports         []struct {
		Protocol string
		HostPort int
	}
}

type podVolume struct {
	Name                  string
	PersistentVolumeClaim *struct{ ClaimName string }
	EmptyDir              *struct{ Medium string }
	HostPath, Ephemeral   *struct{}
}

type required[T any] struct {
	Required T `json:"requiredDuringSchedulingIgnoredDuringExecution"`
}

type toleration struct{ Key, Operator, Value, Effect string }

type nodeTerm struct{ MatchExpressions, MatchFields []requirement }

type podTerm struct {
	LabelSelector     *selector
	NamespaceSelector *struct{}
	Namespaces        []string
	TopologyKey       string
}

// isDaemon says that a daemon set or the kubelet ties the pod to its node.
func (po pod) isDaemon() bool {
	c := po.controller()
	return c.Kind == daemonSets.name || c.Kind == nodes.name
}

func (po pod) isServing() bool {
	return !po.isDeleting() && po.Status.Conditions.get("Ready").Status == "True"
}

func (po pod) needsNode() bool {
	return po.Status.Conditions.get("PodScheduled").Reason == "Unschedulable" &&
		po.Status.NominatedNodeName == "" && !po.isDeleting() && !po.isDaemon()
}

func (po pod) claimKeys() (keys []string) {
	for _, v := range po.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			keys = append(keys, po.Namespace+"/"+v.PersistentVolumeClaim.ClaimName)
		} else if v.Ephemeral != nil {
			keys = append(keys, po.key()+"-"+v.Name)
		}
	}
	return keys
}

type resources map[string]quantity

func (r resources) add(more resources) {
	for name, amount := range more {
		r[name] += amount
	}
}

// hostPortPrefix starts the name of a resource of which every node has one.
const hostPortPrefix = "host port "

// requests returns what the scheduler reserves for the pod.
func (po pod) requests() resources {
	total, startup := resources{"pods": unit}, resources{}
	for _, c := range po.Spec.InitContainers {
		if c.RestartPolicy == "Always" {
			total.add(c.Resources.Requests)
			continue
		}
		for name, amount := range c.Resources.Requests {
			startup[name] = max(startup[name], total[name]+amount)
		}
	}
	for _, c := range po.Spec.Containers {
		total.add(c.Resources.Requests)
		for _, port := range c.Ports {
			if port.HostPort != 0 {
				total[hostPortPrefix+port.Protocol+strconv.Itoa(port.HostPort)] = unit
			}
		}
	}
	for name, amount := range startup {
		total[name] = max(total[name], amount)
	}
	maps.Copy(total, po.Spec.Resources.Requests)
	total.add(po.Spec.Overhead)
	return total
}

func (po pod) tolerates(t taint) bool {
	return t.Effect == "PreferNoSchedule" || slices.ContainsFunc(po.Spec.Tolerations, func(o toleration) bool {
		return (o.Key == "" || o.Key == t.Key) && (o.Effect == "" || o.Effect == t.Effect) && (o.Operator == "Exists" || o.Value == t.Value)
	})
}

// accepts checks the node's labels and taints.
func (po pod) accepts(n node) bool {
	terms := po.Spec.Affinity.NodeAffinity.Required.NodeSelectorTerms
	hasAffinity := len(terms) == 0 || slices.ContainsFunc(terms, func(t nodeTerm) bool {
		return len(t.MatchExpressions)+len(t.MatchFields) > 0 &&
			meetsAll(t.MatchExpressions, n.Labels) && meetsAll(t.MatchFields, map[string]string{"metadata.name": n.Name})
	})
	isBarred := slices.ContainsFunc(n.Spec.Taints, func(t taint) bool { return !po.tolerates(t) })
	return hasAffinity && !isBarred && (&selector{MatchLabels: po.Spec.NodeSelector}).matches(n.Labels)
}

// repels says that the pod refuses to share a node with another. A namespace selector is taken to match.
func (po *pod) repels(other *pod) bool {
	return slices.ContainsFunc(po.Spec.Affinity.PodAntiAffinity.Required, func(t podTerm) bool {
		isInScope := t.NamespaceSelector != nil || slices.Contains(t.Namespaces, other.Namespace) ||
			len(t.Namespaces) == 0 && po.Namespace == other.Namespace
		return t.TopologyKey == hostnameLabel && isInScope && t.LabelSelector.matches(other.Labels)
	})
}

// hasTopologyRules says that the pod has constraints beyond requests, accepts and repels.
func (po pod) hasTopologyRules() bool {
	for _, c := range po.Spec.TopologySpreadConstraints {
		if c.WhenUnsatisfiable == "DoNotSchedule" {
			return true
		}
	}
	return len(po.Spec.Affinity.PodAffinity.Required) > 0 ||
		slices.ContainsFunc(po.Spec.Affinity.PodAntiAffinity.Required, func(t podTerm) bool { return t.TopologyKey != hostnameLabel })
}
