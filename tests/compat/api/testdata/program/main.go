// This program is written for commit 99396fb. It passes the types of the root package to the other packages and back.
package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/persistence"
)

// emptyCatalogue implements an interface whose methods use types of the root package.
type emptyCatalogue struct{}

func (emptyCatalogue) GetRecord(context.Context, persistence.RecordKind, string) (persistence.Record, error) {
	return persistence.Record{}, hcp.NotFound("record")
}

func (emptyCatalogue) ListRecords(context.Context, persistence.RecordKind, string) ([]persistence.Record, error) {
	return nil, nil
}

func (emptyCatalogue) PolicyHits(context.Context, hcp.PolicyID) ([]hcp.PolicyHits, error) {
	return nil, nil
}

func main() {
	var catalogue persistence.Catalogue = emptyCatalogue{}
	_, err := catalogue.GetRecord(context.Background(), persistence.RecordZone, "north")
	fault, _ := errors.AsType[*hcp.Error](err)

	core := vm.Core{Policy: vm.DefaultPolicy(), Kinds: steps.Definitions()}
	var create saga.Definition = core.Kinds[hcp.JobCreate]
	job := hcp.Job{Kind: create.Kind, Steps: create.Initial()}
	explanation := vm.Explain(vm.Sight{State: vm.State{VM: hcp.VM{ID: "vm_1"}, Jobs: []hcp.Job{job}}})

	fmt.Println(fault.Code, explanation.VM, explanation.Step, hcp.Errorf(hcp.CodeConflict, "taken", "%d of %d", 1, 2).Message)
}
