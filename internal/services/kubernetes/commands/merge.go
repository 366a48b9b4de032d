package commands

import (
	"bytes"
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

// kubeconfig keeps the fields that it does not know.
type kubeconfig struct {
	APIVersion string  `yaml:"apiVersion"`
	Kind       string  `yaml:"kind"`
	Clusters   []named `yaml:"clusters"`
	Users      []named `yaml:"users"`
	Contexts   []named `yaml:"contexts"`
	Current    string  `yaml:"current-context"`
	Rest       object  `yaml:",inline"`
}

type named struct {
	Name string `yaml:"name"`
	Rest object `yaml:",inline"`
}

// fieldsOf returns those of the item with a name, which it adds if necessary.
func fieldsOf(items *[]named, name string) object {
	i := slices.IndexFunc(*items, func(n named) bool { return n.Name == name })
	if i < 0 {
		i, *items = len(*items), append(*items, named{Name: name})
	}
	if (*items)[i].Rest == nil {
		(*items)[i].Rest = object{}
	}
	return (*items)[i].Rest
}

func (e entry) mergeInto(text []byte) ([]byte, error) {
	config := kubeconfig{APIVersion: "v1", Kind: "Config"}
	documents := yaml.NewDecoder(bytes.NewReader(text))
	if err := documents.Decode(&config); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if config.Kind != "Config" || !errors.Is(documents.Decode(new(any)), io.EOF) {
		return nil, errors.New("it is not one document of the kind Config")
	}
	item := fieldsOf(&config.Contexts, e.context)
	context, exists := item["context"].(object)
	if context["cluster"] != e.id { // Otherwise it keeps its namespace.
		if exists && !e.isNamed {
			return nil, fmt.Errorf("its context %s is for another cluster; use --name to choose another name, or to replace it", e.context)
		}
		context = object{"cluster": e.id}
	}
	context["user"], item["context"], config.Current = e.id, context, e.context
	fieldsOf(&config.Clusters, e.id)["cluster"] = e.cluster
	fieldsOf(&config.Users, e.id)["user"] = e.user
	return yaml.Marshal(config)
}
