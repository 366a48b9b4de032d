package commands

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.yaml.in/yaml/v4"
)

// entry is what a kubeconfig gets for one cluster. Its cluster and user are named after the ID.
type entry struct {
	context, id   string
	cluster, user object
	// isNamed says that the user has chosen the context's name, which may then be taken from another cluster.
	isNamed bool
}

// kubeconfig has the fields that a merge depends on.
type kubeconfig struct {
	Kind                      string
	Clusters, Users, Contexts []named
}

type named struct {
	Name    string
	Context struct{ Cluster string }
}

// clusterOf returns nothing if there is no such context.
func (k kubeconfig) clusterOf(context string) string {
	if i := slices.IndexFunc(k.Contexts, func(n named) bool { return n.Name == context }); i >= 0 {
		return k.Contexts[i].Context.Cluster
	}
	return ""
}

// checkName takes the files in the order of KUBECONFIG, where the first context of a name hides the others.
func (e entry) checkName(files ...[]byte) error {
	var cluster string
	for _, text := range files {
		var config kubeconfig
		_ = yaml.Unmarshal(text, &config) // Only the file that changes has to be valid.
		cluster = cmp.Or(cluster, config.clusterOf(e.context))
	}
	if cluster != "" && cluster != e.id && !e.isNamed {
		return fmt.Errorf("your kubeconfig already has a context %s, for the cluster %s", e.context, cluster)
	}
	return nil
}

// mergeInto keeps the spelling of all other values, because kubectl reads some differently, such as yes and 2027-01-01.
func (e entry) mergeInto(text []byte) ([]byte, error) {
	config := kubeconfig{Kind: "Config"}
	document := yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
	documents := yaml.NewDecoder(bytes.NewReader(text))
	if err := cmp.Or(documents.Decode(&document), document.Decode(&config)); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if config.Kind != "Config" || !errors.Is(documents.Decode(new(any)), io.EOF) {
		return nil, errors.New("it is not one document of the kind Config")
	}
	root := document.Content[0]
	field(root, "apiVersion").SetString("v1")
	field(root, "kind").SetString("Config")
	context := settings(root, "context", e.context)
	if config.clusterOf(e.context) != e.id { // Otherwise it keeps its namespace.
		*context = yaml.Node{}
	}
	err := errors.Join(
		field(context, "cluster").Encode(e.id),
		field(context, "user").Encode(e.id),
		field(root, "current-context").Encode(e.context),
		settings(root, "cluster", e.id).Encode(e.cluster),
		settings(root, "user", e.id).Encode(e.user))
	if err != nil {
		return nil, err
	}
	merged, err := yaml.Marshal(&document)
	return merged, cmp.Or(err, yaml.Unmarshal(merged, new(any))) // A replaced value may have had an anchor.
}

// settings returns those of a cluster, a user or a context, which it adds if necessary.
func settings(root *yaml.Node, kind, name string) *yaml.Node {
	list := block(field(root, kind+"s"), yaml.SequenceNode)
	for _, item := range list.Content {
		if n := new(named); item.Decode(n) == nil && n.Name == name {
			return field(item, kind)
		}
	}
	item := new(yaml.Node)
	list.Content = append(list.Content, item)
	*field(item, "name") = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: name}
	return field(item, kind)
}

// field returns the value of a key, which it adds if necessary.
func field(mapping *yaml.Node, key string) *yaml.Node {
	mapping = block(mapping, yaml.MappingNode)
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	value := new(yaml.Node)
	mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, value)
	return value
}

// block prepares a collection for additions. It may be null, an alias, or on one line.
func block(n *yaml.Node, kind yaml.Kind) *yaml.Node {
	n = cmp.Or(n.Alias, n)
	n.Kind, n.Style, n.Tag, n.Value = kind, 0, "", ""
	return n
}
