// Package workload is what hcpd and the gateways of a container environment exchange. It does no I/O. Gateways of the previous
// release must keep working, so a field never changes its meaning. Start reading at Config.
package workload

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
)

const (
	// Service is the name of the image and of the agent's role.
	Service = "containers"
	// ControlPort serves the pods. Each app has one of the AppPorts that follow it.
	ControlPort, AppPorts = 10000, 1000
	// MaxApps keeps an environment's reports within the limits of the protocol.
	MaxApps = 100
)

// Config is the role's part of a member's document.
type Config struct {
	// Active names the member that should take the address.
	Active  string         `json:"active,omitempty"`
	Cluster Cluster        `json:"cluster"`
	Apps    map[string]App `json:"apps,omitempty"` // by ID
}

// Cluster is the Kubernetes cluster that runs the pods.
type Cluster struct {
	ID       string `json:"id"`
	Endpoint string `json:"endpoint"`
	// CA verifies the API server, which gives all rights to Certificate and Key. They are in PEM.
	CA          string `json:"ca"`
	Certificate string `json:"certificate"`
	Key         string `json:"key"`

	PodCIDR        string   `json:"pod_cidr"`
	RegistryMirror string   `json:"registry_mirror,omitempty"`
	DNSServers     []string `json:"dns_servers,omitempty"`
}

// App is a container service or a function.
type App struct {
	Name   string `json:"name"`
	Port   int    `json:"port"` // of the gateway
	Limits Limits `json:"limits"`
	// Revisions has those that get requests, and those that are being tried. A key is never used again.
	Revisions map[string]Revision `json:"revisions,omitempty"`
	// Queues has those of TriggerQueue and Inbox from which a function gets messages.
	Queues []string `json:"queues,omitempty"`
	// Triggers describes their settings, which only hcpd uses. It is here so that a Digest stands for them too.
	Triggers string `json:"triggers,omitempty"`
}

// Limits apply to all revisions of an app.
type Limits struct {
	Min         int `json:"min,omitempty"`
	Max         int `json:"max"`
	Concurrency int `json:"concurrency"` // of one replica
	// TimeoutSeconds bounds a request from when a replica has it, and StartSeconds both its wait for one and the start of one.
	TimeoutSeconds int `json:"timeout_seconds"`
	StartSeconds   int `json:"start_seconds"`
	// IdleSeconds is how long a replica stays after it was last needed.
	IdleSeconds int `json:"idle_seconds"`
}

// Revision is one version of an app. Only its first three fields change.
type Revision struct {
	Percent int `json:"percent,omitempty"`
	// IsCandidate has replicas started without requests, to find out whether they become healthy.
	IsCandidate bool `json:"candidate,omitempty"`
	// Digest is empty until the gateway has resolved Image. No replica starts before that.
	Digest string `json:"digest,omitempty"`

	Number  int               `json:"number"`
	Image   string            `json:"image"`
	Login   *Login            `json:"login,omitempty"`
	Command []string          `json:"command,omitempty"`
	Args    []string          `json:"args,omitempty"`
	Env     map[string]string `json:"env,omitempty"` // with the values of secrets

	Port       int    `json:"port"`
	CPUMillis  int    `json:"cpu_millis"`
	MemoryMiB  int    `json:"memory_mib"`
	HealthPath string `json:"health_path,omitempty"`

	// Source is set for a function.
	Source *Source `json:"source,omitempty"`
}

// Login opens a private registry.
type Login struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

// Source is a ZIP archive that CallSource returns in parts.
type Source struct {
	ID     string `json:"id"`
	SHA256 string `json:"sha256"`
	Parts  int    `json:"parts"`
	// Language selects the server that loads the function. If it is Custom, the image has its own.
	Language string `json:"language"`
}

// The values of Source.Language.
const Python, NodeJS, Custom = "python", "nodejs", "custom"

// Digests stands for the apps in a report, by their IDs.
func (c Config) Digests() map[string]Digest {
	all := map[string]Digest{}
	for id, app := range c.Apps {
		text, _ := json.Marshal(app) // Its fields always encode.
		digest := Digest{Name: app.Name, Sum: fmt.Sprintf("%.8x", sha256.Sum256(append(text, c.Cluster.Key...))), Split: map[int]int{}}
		for _, r := range app.Revisions {
			if r.Percent > 0 {
				digest.Split[r.Number] = r.Percent
			}
		}
		all[id] = digest
	}
	return all
}

// Digest stands for an app. Its sum includes a key, so that it confirms no guess of a secret.
type Digest struct {
	Name string `json:"name"`
	Sum  string `json:"sum"`
	// Split has the percentages of the requests, by the numbers of revisions.
	Split map[int]int `json:"split,omitempty"`
}
