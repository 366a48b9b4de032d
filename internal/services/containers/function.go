package containers

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// FunctionSpec is what users set.
type FunctionSpec struct {
	Subnet string `json:"subnet" ref:"subnet" edge:"connected_to" kind:"immutable" doc:"The subnet of its private URL, from which it reaches other hosts"`

	Runtime   string            `json:"runtime" ref:"function-runtime" edge:"connected_to" kind:"column" doc:"The runtime. Each revision keeps the image that the runtime has at its deployment"`
	Source    string            `json:"source" ref:"function-source" edge:"connected_to" doc:"The function source that has its code"`
	Handler   string            `json:"handler,omitempty" maxLength:"256" doc:"The function to call, as FILE.NAME without the file's ending. Defaults to main.handler for Python, and index.handler for Node.js"`
	Env       map[string]string `json:"env,omitempty" doc:"Environment variables. Every member of the project can read them"`
	Secrets   map[string]string `json:"secrets,omitempty" doc:"Environment variables from the key vault, as SECRET or SECRET@VERSION. Each revision keeps its versions"`
	CPUMillis int               `json:"cpu_millis,omitempty" label:"CPU millis" kind:"default=100" minimum:"0" maximum:"64000" doc:"The thousandths of a vCPU that are reserved for each replica, which may use more. Defaults to 100"`
	MemoryMiB int               `json:"memory_mib,omitempty" kind:"default=128" minimum:"0" maximum:"262144" doc:"The memory of each replica, which is killed if it uses more. Defaults to 128"`

	Min                 int `json:"min,omitempty" minimum:"0" maximum:"200" doc:"The number of replicas that run without requests"`
	Max                 int `json:"max,omitempty" kind:"default=10" minimum:"0" maximum:"200" doc:"The most replicas. Defaults to 10"`
	Concurrency         int `json:"concurrency,omitempty" kind:"default=10" minimum:"0" maximum:"1000" doc:"The most invocations that one replica gets at once. Defaults to 10"`
	IdleSeconds         int `json:"idle_seconds,omitempty" kind:"default=300" minimum:"0" maximum:"86400" doc:"How long a replica stays after it was last needed. Defaults to 300"`
	TimeoutSeconds      int `json:"timeout_seconds,omitempty" kind:"default=60" minimum:"0" maximum:"3600" doc:"How long an invocation may take. Its replica is replaced after that. Defaults to 60"`
	StartTimeoutSeconds int `json:"start_timeout_seconds,omitempty" kind:"default=60" minimum:"0" maximum:"900" doc:"How long its code may take to load, and an invocation waits for a replica. Defaults to 60"`

	Schedule        string   `json:"schedule,omitempty" maxLength:"256" doc:"When to invoke it, as a cron expression in UTC, such as */5 * * * *"`
	Queue           string   `json:"queue,omitempty" ref:"queue" edge:"connected_to" doc:"A queue for each of whose messages it is invoked"`
	EventTypes      []string `json:"event_types,omitempty" maxItems:"64" doc:"The project's events for which it is invoked, such as job.failed or vm.*"`
	MaxAttempts     int      `json:"max_attempts,omitempty" kind:"default=3" minimum:"0" maximum:"1000" doc:"How often an invocation by a trigger is tried. Defaults to 3"`
	DeadLetterQueue string   `json:"dead_letter_queue,omitempty" ref:"queue" edge:"connected_to" doc:"The queue that gets an invocation after max_attempts. Without it, one by the schedule or an event is dropped"`

	Traffic      map[string]string `json:"traffic,omitempty" doc:"The percentage of the invocations for each revision, by its number or as latest. Defaults to latest=100"`
	LoadBalancer string            `json:"load_balancer,omitempty" ref:"http-load-balancer" edge:"connected_to" doc:"An HTTP load balancer in its VPC that gives it a public URL"`
	Host         string            `json:"host,omitempty" maxLength:"253" doc:"The host name of its public URL. Defaults to all hosts of the load balancer"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, requests to delete it are rejected"`
}

// FunctionStatus is Status with the tags of a function.
type FunctionStatus struct {
	URL         string `json:"url,omitempty" label:"URL" kind:"column" doc:"Its URL in the VPC"`
	PublicURL   string `json:"public_url,omitempty" label:"Public URL" follows:"load_balancer,host" doc:"Its URL at the load balancer"`
	Serving     string `json:"serving,omitempty" kind:"column" follows:"runtime,source,handler,env,secrets,cpu_millis,memory_mib,traffic" doc:"The revisions that get its invocations, with their percentages"`
	Replicas    int    `json:"replicas" kind:"column" follows:"min,max" doc:"The number of its healthy replicas"`
	Environment string `json:"environment,omitempty" doc:"The ID of the container environment that runs it"`

	Private history `json:"private"`
}

// Function is a resource of its kind.
type Function = kind.Object[FunctionSpec, FunctionStatus]

func (s FunctionSpec) settings() settings {
	const port = 8080
	return settings{
		subnet: s.Subnet,
		template: template{
			Runtime:   s.Runtime,
			Source:    s.Source,
			Handler:   s.Handler,
			Port:      port,
			Env:       s.Env,
			Secrets:   s.Secrets,
			CPUMillis: s.CPUMillis,
			MemoryMiB: s.MemoryMiB,
		},
		limits: workload.Limits{
			Min:            s.Min,
			Max:            s.Max,
			Concurrency:    s.Concurrency,
			TimeoutSeconds: s.TimeoutSeconds,
			StartSeconds:   s.StartTimeoutSeconds,
			IdleSeconds:    s.IdleSeconds,
		},
		triggers: triggers{
			schedule:        s.Schedule,
			queue:           s.Queue,
			eventTypes:      s.EventTypes,
			maxAttempts:     s.MaxAttempts,
			deadLetterQueue: s.DeadLetterQueue,
		},
		traffic:      s.Traffic,
		loadBalancer: s.LoadBalancer,
		host:         s.Host,
	}
}

func functionKind() kind.Kind {
	return defineApp(kind.Definition[FunctionSpec, FunctionStatus]{
		Name: KindFunction, Service: lrnServerless,
		Summary: "A function runs your code for HTTP requests, on a schedule, or for messages and events",
		Example: FunctionSpec{Subnet: "web", Runtime: "python", Source: "hello"},
		Meters:  map[hcp.Meter]func(FunctionSpec) int64{"functions": func(FunctionSpec) int64 { return 1 }},
	}, func(s *FunctionStatus) *Status { return (*Status)(s) })
}
