package hcp

// VerbClusterPruneImages deletes the image copies on a cluster that nothing uses.
const VerbClusterPruneImages Verb = "cluster.prune_images"

// PruneImages is the argument of VerbClusterPruneImages.
type PruneImages struct {
	// Keep lists the artifacts that images refer to.
	Keep   []string `json:"keep,omitempty"`
	DryRun bool     `json:"dry_run,omitempty"`
}

// UnusedArtefact is a copy of an image that no image refers to. Only operators see it.
type UnusedArtefact struct {
	Artefact  string `json:"artefact"`
	Host      string `json:"host,omitempty"`
	SizeBytes int64  `json:"size_bytes"`
	// KeptBecause is empty if the copy was deleted, or would be without the dry run.
	KeptBecause string `json:"kept_because,omitempty" doc:"Why the copy was not deleted; absent if it was, or would be without dry_run"`
}
