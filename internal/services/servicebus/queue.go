package servicebus

import (
	"context"
	"fmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// QueueSpec is what users set.
type QueueSpec struct {
	FIFO                     bool   `json:"fifo,omitempty" label:"FIFO" kind:"immutable,column" doc:"Deliver the messages of each group in order, and to one consumer at a time"`
	ContentDeduplication     bool   `json:"content_deduplication,omitempty" doc:"Use the hash of its body as the deduplication ID of a message that has none"`
	VisibilityTimeoutSeconds int    `json:"visibility_timeout_seconds,omitempty" kind:"default=30" minimum:"1" maximum:"43200" doc:"How long a received message is hidden before it is delivered again. Defaults to 30"`
	DelaySeconds             int    `json:"delay_seconds,omitempty" minimum:"0" maximum:"900" doc:"How long a new message is hidden"`
	WaitSeconds              int    `json:"wait_seconds,omitempty" minimum:"0" maximum:"20" doc:"How long a receive waits for a message, unless it sets its own time"`
	RetentionSeconds         int    `json:"retention_seconds,omitempty" kind:"default=345600" minimum:"60" maximum:"1209600" doc:"How long a message is kept after its delay has ended. Defaults to four days"`
	MaxSizeMiB               int    `json:"max_size_mib,omitempty" kind:"column,default=2048" minimum:"1" maximum:"1048576" doc:"The space for messages, which counts toward the quota. A full queue refuses sends. Defaults to 2048"`
	DeadLetterQueue          string `json:"dead_letter_queue,omitempty" kind:"column" ref:"queue" edge:"connected_to" doc:"The queue that gets a message after max_receives deliveries"`
	MaxReceives              int    `json:"max_receives,omitempty" kind:"default=10" minimum:"1" maximum:"1000" doc:"It applies only with a dead-letter queue. Defaults to 10"`
	DeletionProtection       bool   `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, requests to delete or purge the queue are rejected"`
}

// Queue is a resource of its kind.
type Queue = kind.Object[QueueSpec, Status]

// QueueKind returns the kind. The role project-operator suits an application that neither creates nor deletes queues.
func QueueKind() kind.Kind {
	return kind.Define(kind.Definition[QueueSpec, Status]{
		Name:    KindQueue,
		Service: service,
		Summary: "A queue keeps messages until a consumer has acknowledged them",
		Example: QueueSpec{VisibilityTimeoutSeconds: 60},
		Actions: []v1.KindAction{
			{Name: ActionSend, Role: "project-operator"},
			{Name: ActionReceive, Role: "project-operator"},
			{Name: ActionPeek, Role: "project-operator"},
			{Name: ActionRedrive, Role: "project-operator"},
			{Name: ActionPurge, Role: "project-owner"},
		},
		Usage:   map[hcp.Resource]func(QueueSpec) int64{quotaMiB: func(s QueueSpec) int64 { return int64(s.MaxSizeMiB) }},
		Meters:  map[hcp.Meter]func(QueueSpec) int64{hcp.Meter(quotaMiB): nil},
		Prepare: prepareQueue,
		AlsoNeeds: func(stored, next QueueSpec) []string {
			return needsOfDeadLetters(stored.DeadLetterQueue, next.DeadLetterQueue)
		},
		ForcesParts: true,
		Reads:       []kind.Read[QueueSpec, Status]{kind.ReadOf("stats", "Count the messages of a queue", readStats[QueueSpec, Status])},
		Metrics:     alarmMetrics(),
	})
}

// needsOfDeadLetters keeps a role that only configures queues from writing to one.
func needsOfDeadLetters(stored, next string) []string {
	if next == "" || next == stored {
		return nil
	}
	return []string{ActionSend}
}

func prepareQueue(ctx context.Context, q *Queue, env kind.Env) error {
	if q.Stored == nil || q.Spec.RetentionSeconds != q.Stored.RetentionSeconds {
		if err := confirm(ctx, q, env); err != nil {
			return err
		}
	}
	if q.Stored != nil && q.Spec.RetentionSeconds < q.Stored.RetentionSeconds {
		if q.Stored.DeletionProtection && q.Spec.DeletionProtection {
			return hcp.Errorf(hcp.CodeConflict, "deletion_protected", "retention_seconds cannot be lowered while the queue has deletion protection").
				WithHint("disable deletion_protection first")
		}
		q.Warn("the messages that are older than %d seconds will be deleted", q.Spec.RetentionSeconds)
	}
	return checkDeadLetterQueue(ctx, env, q.Project, q.ID, q.Spec.DeadLetterQueue, q.Spec.FIFO)
}

// maxChain bounds how many dead-letter queues can follow each other.
const maxChain = 10

func checkDeadLetterQueue(ctx context.Context, env kind.Env, project hcp.ProjectID, source, next string, isFIFO bool) error {
	for n := 0; next != ""; n++ {
		if next == source || n == maxChain {
			message := fmt.Sprintf("the dead-letter queues would form a cycle, or a chain of more than %d", maxChain)
			return invalid("/dead_letter_queue", "cycle", message, "choose a queue that has no dead-letter queue")
		}
		q, err := kind.Get[QueueSpec, Status](ctx, env.Store, project, KindQueue, next)
		if err != nil {
			return err
		}
		if q.Spec.FIFO != isFIFO {
			return invalid("/dead_letter_queue", "fifo_mismatch", "a dead-letter queue must be FIFO if its source is, and only then",
				fmt.Sprintf("choose a queue whose fifo is %t", isFIFO))
		}
		next = q.Spec.DeadLetterQueue
	}
	return nil
}
