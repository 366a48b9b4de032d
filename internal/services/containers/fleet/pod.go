package fleet

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

const (
	podsPath, secretsPath = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/default/secrets"

	appLabel, revisionLabel = "hcp.lotuscloud/app", "hcp.lotuscloud/revision"
	// containerName is that of the app's own container.
	containerName = "app"
	// toolsImage is the pause image, which every node has. It is BusyBox.
	toolsImage = "127.0.0.1:10270/pause:1"
	// SourceDir is where a function's pod has its source.
	SourceDir = "/function"
	// ServerDir is the folder within SourceDir that has HCP's servers for functions.
	ServerDir = ".hcp"
	// stopSeconds is the time from SIGTERM to SIGKILL.
	stopSeconds = 10
)

// pod is what the fleet reads of one.
type pod struct {
	Metadata struct {
		Name                       string
		Labels                     map[string]string
		DeletionGracePeriodSeconds *int
	}
	Spec   struct{ NodeName string }
	Status struct {
		Phase, Reason, Message, PodIP            string
		Conditions                               []struct{ Type, Reason, Message string }
		InitContainerStatuses, ContainerStatuses []containerStatus
	}
}

type containerStatus struct {
	RestartCount     int
	State, LastState containerState
}

type containerState struct {
	Waiting    *struct{ Reason, Message string }
	Running    *struct{}
	Terminated *termination
}

type termination struct {
	Reason, Message string
	ExitCode        int
	FinishedAt      time.Time
}

func (p pod) container() containerStatus {
	if len(p.Status.ContainerStatuses) == 0 {
		return containerStatus{}
	}
	return p.Status.ContainerStatuses[0]
}

func (p pod) hasEnded() bool { return p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded" }

// wasEvicted cannot rely on the reason Evicted, which the kubelet drops if the container exits with 0. It would have
// restarted any container that it had not stopped itself.
func (p pod) wasEvicted() bool { return p.hasEnded() && p.Metadata.DeletionGracePeriodSeconds == nil }

type object = map[string]any

// Links tell a pod how to reach its gateway.
type Links interface {
	// Drain returns the address and the path of a GET that retires a replica, and ends when that has no more requests.
	Drain(replica string) (host string, port int, path string)
	// Source returns the URL of a source, as a tar archive that includes ServerDir.
	Source(workload.Source) string
}

// manifest returns a pod that has no access to the cluster. Its CPU is a share and no limit, which would slow its start.
func manifest(name, appID, key string, app workload.App, links Links) object {
	r := app.Revisions[key]
	host, port, path := links.Drain(name)
	memory := strconv.Itoa(r.MemoryMiB) + "Mi"
	container := object{
		"name":    containerName,
		"image":   Pinned(r.Image, r.Digest),
		"command": literals(commandOf(r)),
		"args":    literals(r.Args),
		"env":     environment(r),
		"resources": object{
			"requests": object{"cpu": strconv.Itoa(r.CPUMillis) + "m", "memory": memory, "ephemeral-storage": "1Mi"},
			"limits":   object{"memory": memory, "ephemeral-storage": "1Gi"},
		},
		"imagePullPolicy": "IfNotPresent",
		"securityContext": object{"allowPrivilegeEscalation": false, "capabilities": object{"drop": []string{"NET_RAW", "MKNOD"}}},
		"lifecycle":       object{"preStop": object{"httpGet": object{"host": host, "port": port, "path": path}}},
	}
	lowPorts := object{"name": "net.ipv4.ip_unprivileged_port_start", "value": "0"} // Any user may listen on port 80, as with Docker.
	spec := object{
		"containers":                    []object{container},
		"automountServiceAccountToken":  false,
		"enableServiceLinks":            false,
		"dnsPolicy":                     "Default",
		"securityContext":               object{"seccompProfile": object{"type": "RuntimeDefault"}, "sysctls": []object{lowPorts}},
		"terminationGracePeriodSeconds": app.Limits.TimeoutSeconds + stopSeconds,
	}
	if r.Login != nil {
		spec["imagePullSecrets"] = []object{{"name": key}}
	}
	if r.Source != nil {
		spec["shareProcessNamespace"] = true // The pause container reaps the handler's orphans.
		container["workingDir"] = SourceDir
		container["volumeMounts"] = []object{{"name": "source", "mountPath": SourceDir, "readOnly": true}}
		spec["volumes"] = []object{{"name": "source", "emptyDir": object{}}}
		spec["initContainers"] = []object{unpacker(links.Source(*r.Source))}
	}
	return object{"spec": spec, "metadata": object{
		"name":        name,
		"labels":      object{appLabel: appID, revisionLabel: key},
		"annotations": object{"cluster-autoscaler.kubernetes.io/safe-to-evict": "true"},
	}}
}

func unpacker(url string) object {
	const script = `set -o pipefail; /busybox wget -q -O - "$0" | /busybox tar -x -C ` + SourceDir
	return object{
		"name":                     "source",
		"image":                    toolsImage,
		"command":                  []string{"/busybox", "sh", "-c", script, url},
		"volumeMounts":             []object{{"name": "source", "mountPath": SourceDir}},
		"terminationMessagePolicy": "FallbackToLogsOnError",
	}
}

func commandOf(r workload.Revision) []string {
	switch servers := SourceDir + "/" + ServerDir; {
	case r.Source != nil && r.Source.Language == workload.Python:
		return []string{"python3", "-u", "-B", servers + "/python.py"}
	case r.Source != nil && r.Source.Language == workload.NodeJS:
		return []string{"node", servers + "/nodejs.mjs"}
	}
	return r.Command
}

func environment(r workload.Revision) []object {
	all := []object{{"name": "PORT", "value": strconv.Itoa(r.Port)}, {"name": "HCP_REVISION", "value": strconv.Itoa(r.Number)}}
	for _, name := range slices.Sorted(maps.Keys(r.Env)) {
		all = append(all, object{"name": name, "value": literal(r.Env[name])})
	}
	return all
}

// literal keeps the kubelet from expanding $(NAME), and from turning $$ into $.
func literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

func literals(texts []string) (all []string) {
	for _, text := range texts {
		all = append(all, literal(text))
	}
	return all
}

// loginSecret has the name of its revision.
func loginSecret(key string, r workload.Revision) object {
	auth := base64.StdEncoding.EncodeToString(fmt.Append(nil, r.Login.Username, ":", r.Login.Password))
	config, _ := json.Marshal(object{"auths": object{registryOf(r.Image): object{"auth": auth}}}) // Strings always encode.
	return object{
		"apiVersion": "v1",
		"kind":       "Secret",
		"type":       "kubernetes.io/dockerconfigjson",
		"metadata":   object{"name": key, "labels": object{revisionLabel: key}},
		"data":       object{".dockerconfigjson": config},
	}
}
