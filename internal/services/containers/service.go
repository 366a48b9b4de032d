package containers

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// ServiceSpec is what users set.
type ServiceSpec struct {
	Subnet string `json:"subnet" ref:"subnet" edge:"connected_to" kind:"immutable" doc:"The subnet of its private URL, from which its containers reach other hosts"`

	Image            string            `json:"image" kind:"column" minLength:"1" maxLength:"512" doc:"The image, such as registry.example.com/shop:1.2. Each revision keeps the digest that the tag has at its deployment"`
	Port             int               `json:"port,omitempty" kind:"default=8080" minimum:"0" maximum:"65535" doc:"The port on which the container serves HTTP. It is also in the variable PORT. Defaults to 8080"`
	Command          []string          `json:"command,omitempty" maxItems:"64" doc:"The program and its arguments, in place of the image's entrypoint"`
	Args             []string          `json:"args,omitempty" maxItems:"64" doc:"The arguments for the entrypoint, in place of the image's"`
	Env              map[string]string `json:"env,omitempty" doc:"Environment variables. Every member of the project can read them"`
	Secrets          map[string]string `json:"secrets,omitempty" doc:"Environment variables from the key vault, as SECRET or SECRET@VERSION. Each revision keeps its versions"`
	RegistryUsername string            `json:"registry_username,omitempty" maxLength:"256" doc:"The user name for a private registry"`
	RegistrySecret   string            `json:"registry_secret,omitempty" ref:"secret" edge:"connected_to" doc:"The secret that has the password or token for a private registry"`
	CPUMillis        int               `json:"cpu_millis,omitempty" label:"CPU millis" kind:"default=250" minimum:"0" maximum:"64000" doc:"The thousandths of a vCPU that are reserved for each replica, which may use more. Defaults to 250"`
	MemoryMiB        int               `json:"memory_mib,omitempty" kind:"default=256" minimum:"0" maximum:"262144" doc:"The memory of each replica, which is killed if it uses more. Defaults to 256"`
	HealthCheckPath  string            `json:"health_check_path,omitempty" maxLength:"512" doc:"A path at which a healthy replica answers GET with 200 to 399. Without it, the check only connects"`

	Min                 int `json:"min,omitempty" minimum:"0" maximum:"200" doc:"The number of replicas that run without requests"`
	Max                 int `json:"max,omitempty" kind:"default=10" minimum:"0" maximum:"200" doc:"The most replicas. Defaults to 10"`
	Concurrency         int `json:"concurrency,omitempty" kind:"default=80" minimum:"0" maximum:"1000" doc:"The most requests that one replica gets at once. Defaults to 80"`
	IdleSeconds         int `json:"idle_seconds,omitempty" kind:"default=300" minimum:"0" maximum:"86400" doc:"How long a replica stays after it was last needed. Defaults to 300"`
	TimeoutSeconds      int `json:"timeout_seconds,omitempty" kind:"default=300" minimum:"0" maximum:"3600" doc:"How long a replica may take for a request. Defaults to 300"`
	StartTimeoutSeconds int `json:"start_timeout_seconds,omitempty" kind:"default=60" minimum:"0" maximum:"900" doc:"How long a container may take to become healthy, and a request waits for one. Defaults to 60"`

	Traffic      map[string]string `json:"traffic,omitempty" doc:"The percentage of the requests for each revision, by its number or as latest. Defaults to latest=100"`
	LoadBalancer string            `json:"load_balancer,omitempty" ref:"http-load-balancer" edge:"connected_to" doc:"An HTTP load balancer in its VPC that gives it a public URL"`
	Host         string            `json:"host,omitempty" maxLength:"253" doc:"The host name of its public URL. Defaults to all hosts of the load balancer"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, requests to delete it are rejected"`
}

// Status is what HCP sets.
type Status struct {
	URL         string `json:"url,omitempty" label:"URL" kind:"column" doc:"Its URL in the VPC"`
	PublicURL   string `json:"public_url,omitempty" label:"Public URL" follows:"load_balancer,host" doc:"Its URL at the load balancer"`
	Serving     string `json:"serving,omitempty" kind:"column" follows:"image,port,command,args,env,secrets,registry_username,registry_secret,cpu_millis,memory_mib,health_check_path,traffic" doc:"The revisions that get its requests, with their percentages"`
	Replicas    int    `json:"replicas" kind:"column" follows:"min,max" doc:"The number of its healthy replicas"`
	Environment string `json:"environment,omitempty" doc:"The ID of the container environment that runs it"`

	Private history `json:"private"`
}

// Service is a resource of its kind.
type Service = kind.Object[ServiceSpec, Status]

func (s ServiceSpec) settings() settings {
	return settings{
		subnet: s.Subnet,
		template: template{
			Image:      s.Image,
			Port:       s.Port,
			Command:    s.Command,
			Args:       s.Args,
			Env:        s.Env,
			Secrets:    s.Secrets,
			Username:   s.RegistryUsername,
			Password:   s.RegistrySecret,
			CPUMillis:  s.CPUMillis,
			MemoryMiB:  s.MemoryMiB,
			HealthPath: s.HealthCheckPath,
		},
		limits: workload.Limits{
			Min:            s.Min,
			Max:            s.Max,
			Concurrency:    s.Concurrency,
			TimeoutSeconds: s.TimeoutSeconds,
			StartSeconds:   s.StartTimeoutSeconds,
			IdleSeconds:    s.IdleSeconds,
		},
		traffic:      s.Traffic,
		loadBalancer: s.LoadBalancer,
		host:         s.Host,
	}
}

func serviceKind() kind.Kind {
	return defineApp(kind.Definition[ServiceSpec, Status]{
		Name: KindService, Service: lrnContainers, HasNoData: true,
		Summary: "A container service runs an image behind a URL, with as many replicas as its requests need",
		Example: ServiceSpec{Subnet: "web", Image: "registry.example.com/shop:1.2"},
		Meters:  map[hcp.Meter]func(ServiceSpec) int64{"container_services": func(ServiceSpec) int64 { return 1 }},
	}, func(s *Status) *Status { return s })
}
