package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Make a VM and wait until it runs. The server of this example refuses the first call, as
// one that is being stopped does: the client sends it again.
func Example() {
	server := serve() // yours is at an address such as https://hcp.example.org
	defer server.Close()

	c, err := client.New(server.URL, "token")
	if err != nil {
		log.Fatal(err)
	}
	ctx, project := context.Background(), c.Project("demo")
	accepted, err := project.CreateVM(ctx, v1.CreateVM{Name: "web-1", Image: "debian", Flavor: "small"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := project.Done(ctx, accepted); err != nil {
		log.Fatal(err)
	}
	vm, err := project.GetVM(ctx, "web-1")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(vm.Name, "is", vm.State)
	// Output: web-1 is running
}

// Walk over a list of any length; the server searches and sorts.
func ExampleProject_AllVMs() {
	server := serve()
	defer server.Close()
	c, _ := client.New(server.URL, "token")

	for vm, err := range c.Project("demo").AllVMs(context.Background(), client.ListVMs{Filter: "labels.tier = web AND vcpus > 1", OrderBy: "name"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(vm.Name)
	}
	// Output:
	// web-1
	// web-2
	// web-3
}

// A job that was accepted can still fail: the error has its code.
func ExampleProject_Done() {
	server := serve()
	defer server.Close()
	c, _ := client.New(server.URL, "token")
	ctx, project := context.Background(), c.Project("demo")

	accepted, err := project.CreateVM(ctx, v1.CreateVM{Name: "huge", Image: "debian", Flavor: "huge"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := project.Done(ctx, accepted); hcp.IsCode(err, hcp.CodeNoCapacity) {
		fmt.Println("try a smaller one:", hcp.AsError(err).Message)
	}
	// Output: try a smaller one: no host has room for it
}

// Ask an error for its code, and tell an operator the id of the request.
func ExampleProblem() {
	server := serve()
	defer server.Close()
	c, _ := client.New(server.URL, "token")

	_, err := c.Project("demo").GetVM(context.Background(), "nobody")
	if hcp.IsCode(err, hcp.CodeNotFound) {
		fmt.Println("there is none")
	}
	if p, is := errors.AsType[*client.Problem](err); is {
		fmt.Println(p.Status, p.RequestID)
	}
	// Output:
	// there is none
	// 404 req_1
}

// With a key of your own, a program that was killed and started again gets the answer to
// the call that it made before, and not a second machine.
func ExampleWithKey() {
	server := serve()
	defer server.Close()
	c, _ := client.New(server.URL, "token")

	accepted, err := c.Project("demo").CreateVM(context.Background(), v1.CreateVM{Name: "web-1", Image: "debian", Flavor: "small"}, client.WithKey("before-order-4711"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(accepted.JobID, accepted.Meta.Replayed)
	// Output: job_web-1 true
}

// Change a VM only as you have read it: who was faster is not overwritten.
func ExampleIfGeneration() {
	server := serve()
	defer server.Close()
	c, _ := client.New(server.URL, "token")
	ctx, project := context.Background(), c.Project("demo")

	vm, err := project.GetVM(ctx, "web-1")
	if err != nil {
		log.Fatal(err)
	}
	description := "the shop"
	_, _, err = project.UpdateVM(ctx, "web-1", v1.UpdateVM{Description: &description}, client.IfGeneration(vm.Generation))
	fmt.Println(err)
	_, _, err = project.UpdateVM(ctx, "web-1", v1.UpdateVM{Description: &description}, client.IfGeneration(vm.Generation-1))
	fmt.Println(hcp.IsCode(err, hcp.CodePreconditionFailed))
	// Output:
	// <nil>
	// true
}
