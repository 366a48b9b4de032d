package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

const (
	// retriedAfter is when the kubelet has tried a pull or a start for the second time.
	retriedAfter = 20 * time.Second
	// rememberFor is how long a replica's exit is reported after it runs again.
	rememberFor = 10 * time.Minute
)

// symptoms is what is known of one replica.
type symptoms struct {
	pod                   pod
	isHealthy, wasHealthy bool
	// downFor is how long it has been on a node without being healthy, and runningFor how long of that its container has run.
	downFor, runningFor time.Duration
	// checkError is that of the last health check.
	checkError error
}

// diagnose returns zero for a replica that is well, or is still within the time for its start. It is pure.
func diagnose(s symptoms, r workload.Revision, limits workload.Limits, now time.Time) workload.Problem {
	status, container := s.pod.Status, s.pod.container()
	for _, c := range status.Conditions {
		if c.Type == "PodScheduled" && c.Reason == "Unschedulable" {
			return workload.Problem{Reason: workload.NoCapacity, Message: "a replica waits for a node with enough free CPU and memory"}
		}
	}
	if s.pod.wasEvicted() {
		// Only the kubelet's text tells a replica's own limit from a node that is short of something.
		isOwnFault := strings.Contains(status.Message, "exceed") && strings.Contains(status.Message, "limit")
		cause := cmp.Or(status.Message, "it may have written more than 1 GiB, or the node is short of resources")
		return workload.Problem{Reason: workload.Evicted, Message: "its node has ended a replica: " + cause, IsFinal: isOwnFault && !s.wasHealthy}
	}
	for _, unpacker := range status.InitContainerStatuses {
		hasSucceeded := unpacker.State.Terminated != nil && unpacker.State.Terminated.ExitCode == 0
		if last := unpacker.LastState.Terminated; last != nil && !hasSucceeded {
			message := "a replica could not unpack the source: " + last.Message
			return workload.Problem{Reason: workload.SourceUnavailable, Message: message, IsFinal: unpacker.RestartCount > 1}
		}
	}
	if problem := diagnoseWait(container, s.downFor >= retriedAfter); problem.Reason != "" {
		return problem
	}
	if !s.isHealthy && s.runningFor >= time.Duration(limits.StartSeconds)*time.Second {
		return diagnoseCheck(s.checkError, r, limits)
	}
	if last := cmp.Or(container.State.Terminated, container.LastState.Terminated); last != nil {
		if !s.isHealthy || now.Sub(last.FinishedAt) < rememberFor {
			problem := diagnoseExit(*last, r)
			problem.IsFinal = container.RestartCount > 1
			return problem
		}
	}
	return workload.Problem{}
}

func diagnoseWait(container containerStatus, isRetried bool) workload.Problem {
	waiting := container.State.Waiting
	if waiting == nil {
		return workload.Problem{}
	}
	switch waiting.Reason {
	case "ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ImageInspectError", "RegistryUnavailable":
		return workload.Problem{Reason: workload.ImagePullFailed, Message: "a node cannot pull the image: " + waiting.Message, IsFinal: isRetried}
	case "CreateContainerConfigError", "CreateContainerError", "RunContainerError":
		return workload.Problem{Reason: workload.StartFailed, Message: "the container cannot start: " + waiting.Message, IsFinal: isRetried}
	}
	return workload.Problem{}
}

func diagnoseExit(t termination, r workload.Revision) workload.Problem {
	switch t.Reason {
	case "OOMKilled":
		message := fmt.Sprintf("a replica was killed for exceeding its memory limit of %d MiB; raise memory_mib", r.MemoryMiB)
		return workload.Problem{Reason: workload.OutOfMemory, Message: message}
	case "StartError":
		return workload.Problem{Reason: workload.StartFailed, Message: "the container cannot start: " + t.Message}
	}
	message := fmt.Sprintf("a replica has exited with the code %d; read its logs", t.ExitCode)
	if killed := 128 + int(syscall.SIGKILL); t.ExitCode == killed { // containerd misses some kills for memory.
		message += fmt.Sprintf("; it was killed, perhaps for exceeding its memory limit of %d MiB", r.MemoryMiB)
	}
	return workload.Problem{Reason: workload.Crashed, Message: message}
}

func diagnoseCheck(err error, r workload.Revision, limits workload.Limits) workload.Problem {
	if errors.Is(err, syscall.ECONNREFUSED) {
		return workload.Problem{Reason: workload.PortClosed, IsFinal: true, Message: fmt.Sprintf(
			"nothing listens on port %d after %d seconds; listen on 0.0.0.0 and the port in $PORT, or change port", r.Port, limits.StartSeconds)}
	}
	return workload.Problem{Reason: workload.HealthCheckFailed, IsFinal: true,
		Message: fmt.Sprintf("the health check still fails after %d seconds: %v", limits.StartSeconds, err)}
}
