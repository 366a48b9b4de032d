package containers

import "github.com/lotuscloud/hcp/internal/engine/kind"

// RuntimeSpec is what operators set.
type RuntimeSpec struct {
	Language string `json:"language" kind:"immutable,column" enum:"python,nodejs,custom" doc:"With python or nodejs, HCP adds its own server to an image that has python3 or node. A custom image brings its own"`
	Image    string `json:"image" kind:"column" minLength:"1" maxLength:"512" doc:"The image, which tenants pull from their own subnets without credentials. A function gets a change with its next deployment"`
}

func runtimeKind() kind.Kind {
	return kind.Define(kind.Definition[RuntimeSpec, none]{
		Name: KindRuntime, Service: lrnServerless, OpsScope: true, TenantsRead: true,
		Summary: "A function runtime is an image on which tenants can run functions",
		Example: RuntimeSpec{Language: "python", Image: "python:3.13-slim"},
		Admit:   func(r *kind.Object[RuntimeSpec, none]) error { return checkImage(r.Spec.Image) },
	})
}
