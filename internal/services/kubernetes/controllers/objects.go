package controllers

import (
	"encoding/json"
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// kind is a type of API object.
type kind struct{ apiVersion, name, plural string }

var (
	attachments       = kind{"storage.k8s.io/v1", "VolumeAttachment", "volumeattachments"}
	bindings          = kind{"rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "clusterrolebindings"}
	budgets           = kind{"policy/v1", "PodDisruptionBudget", "poddisruptionbudgets"}
	claims            = kind{"v1", "PersistentVolumeClaim", "persistentvolumeclaims"}
	csiDrivers        = kind{"storage.k8s.io/v1", "CSIDriver", "csidrivers"}
	daemonSets        = kind{"apps/v1", "DaemonSet", "daemonsets"}
	deployments       = kind{"apps/v1", "Deployment", "deployments"}
	endpointSlices    = kind{"discovery.k8s.io/v1", "EndpointSlice", "endpointslices"}
	events            = kind{"v1", "Event", "events"}
	namespaces        = kind{"v1", "Namespace", "namespaces"}
	nodes             = kind{"v1", "Node", "nodes"}
	persistentVolumes = kind{"v1", "PersistentVolume", "persistentvolumes"}
	pods              = kind{"v1", "Pod", "pods"}
	policies          = kind{"admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicy", "validatingadmissionpolicies"}
	policyBindings    = kind{"admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings"}
	roles             = kind{"rbac.authorization.k8s.io/v1", "ClusterRole", "clusterroles"}
	secrets           = kind{"v1", "Secret", "secrets"}
	services          = kind{"v1", "Service", "services"}
	signingRequests   = kind{"certificates.k8s.io/v1", "CertificateSigningRequest", "certificatesigningrequests"}
	statefulSets      = kind{"apps/v1", "StatefulSet", "statefulsets"}
	storageClasses    = kind{"storage.k8s.io/v1", "StorageClass", "storageclasses"}
)

const systemNamespace = "kube-system"

func (k kind) all() string { return k.in("") }

func (k kind) in(namespace string) string {
	root := "/apis/" + k.apiVersion
	if k.apiVersion == "v1" {
		root = "/api/v1"
	}
	if namespace != "" {
		root += "/namespaces/" + namespace
	}
	return root + "/" + k.plural
}

func (k kind) path(m meta) string { return k.in(m.Namespace) + "/" + url.PathEscape(m.Name) }

func (k kind) reference(m meta) fields {
	return fields{"apiVersion": k.apiVersion, "kind": k.name, "namespace": m.Namespace, "name": m.Name, "uid": m.UID}
}

// fields is a JSON object to be written. Structs that are only read need no tags, because decoding ignores case.
type fields = map[string]any

// object is one of which only the metadata is read.
type object struct {
	meta `json:"metadata"`
}

type meta struct {
	Name, Namespace, UID, ResourceVersion string
	Generation                            int64
	CreationTimestamp, DeletionTimestamp  time.Time
	Labels, Annotations                   map[string]string
	Finalizers                            []string
	OwnerReferences                       []owner
}

type owner struct {
	Kind, UID  string
	Controller bool
}

type hasMeta interface{ metadata() meta }

func (m meta) metadata() meta   { return m }
func (m meta) key() string      { return path.Join(m.Namespace, m.Name) }
func (m meta) isDeleting() bool { return !m.DeletionTimestamp.IsZero() }

func (m meta) controller() owner {
	found, _ := find(m.OwnerReferences, func(o owner) bool { return o.Controller })
	return found
}

type condition struct{ Type, Status, Reason, Message string }

type conditions []condition

func (list conditions) get(name string) condition {
	found, _ := find(list, func(c condition) bool { return c.Type == name })
	return found
}

// quantity is a whole number of thousandths. It is a float so that no input overflows it.
type quantity float64

const (
	unit quantity = 1000
	mib           = unit * (1 << 20)
	gib           = unit * (1 << 30)
)

var suffixes = map[string]float64{
	"n": 1e-9, "u": 1e-6, "m": 1e-3, "": 1, "k": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "P": 1e15, "E": 1e18,
	"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40, "Pi": 1 << 50, "Ei": 1 << 60,
}

func (q *quantity) UnmarshalJSON(data []byte) error {
	text := strings.Trim(string(data), `"`)
	digits := strings.TrimRight(text, "numkKMGTPEi")
	number, _ := strconv.ParseFloat(digits, 64) // The API server has checked the syntax, and too much becomes infinity.
	*q = quantity(math.Round(number * suffixes[text[len(digits):]] * float64(unit)))
	return nil
}

func (q quantity) wholeGiB() int { return int(min(math.Ceil(float64(q/gib)), math.MaxInt32)) }

func byKey[T hasMeta](items []T) map[string]T {
	index := make(map[string]T, len(items))
	for _, item := range items {
		index[item.metadata().key()] = item
	}
	return index
}

func find[T any](items []T, matches func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return items[i], true
	}
	return found, false
}

func filter[T any](items []T, matches func(T) bool) (found []T) {
	for _, item := range items {
		if matches(item) {
			found = append(found, item)
		}
	}
	return found
}

// preferring returns all items, those that match first.
func preferring[T any](items []T, matches func(T) bool) []T {
	return append(filter(items, matches), slices.DeleteFunc(slices.Clone(items), matches)...)
}

// toJSON is for plain data, which always encodes.
func toJSON(value any) string {
	data, _ := json.Marshal(value)
	return string(data)
}
