package imagereplica

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Holders lists the nodes that have an intact copy according to the record, beginning with the one that distributes it.
func Holders(f *hcp.ImageFile) []string {
	if !f.IsWhole() {
		return nil
	}
	if _, isLost := f.NodeErrors[f.Node]; isLost {
		return slices.Clone(f.Replicas)
	}
	return append([]string{f.Node}, f.Replicas...)
}

// Holds reports whether the node is one of the holders.
func Holds(f *hcp.ImageFile, node string) bool { return slices.Contains(Holders(f), node) }

// Add records a verified copy. Once two running nodes have one, it forgets errors and the holders that are down.
func Add(f *hcp.ImageFile, node string, running Nodes) {
	delete(f.NodeErrors, node)
	if !Holds(f, node) {
		f.Replicas = append(f.Replicas, node)
	}
	if holders := running.Holders(f).Names(); len(holders) >= Copies {
		f.Node, f.Replicas, f.NodeErrors = holders[0], holders[1:], nil
	}
}

// Remove takes a replica off the record.
func Remove(f *hcp.ImageFile, node string) {
	f.Replicas = slices.DeleteFunc(f.Replicas, func(name string) bool { return name == node })
}

// Fail records why a node has no intact copy.
func Fail(f *hcp.ImageFile, node, why string) {
	Remove(f, node)
	if f.NodeErrors == nil {
		f.NodeErrors = map[string]string{}
	}
	f.NodeErrors[node] = why
}

// Promote makes a replica the node that distributes the file. The former one remains a holder, unless it has lost its copy.
func Promote(f *hcp.ImageFile, node string) {
	f.Node, f.Replicas = node, Holders(f)
	Remove(f, node)
}
