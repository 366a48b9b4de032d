package hcp

// ReasonCopyFailed is the reason of a request that has kept the data it would destroy, because its copy was not made.
const ReasonCopyFailed = "copy_failed"

// MissingCopy is the error of a request that waited for a backup or another copy, which has not succeeded.
func MissingCopy(copying Job) *Error {
	outcome := "has failed"
	if copying.Cancel != nil {
		outcome = "was cancelled"
	} else if copying.Error != nil {
		outcome += ": " + copying.Error.Message
	}
	return Errorf(CodeConflict, ReasonCopyFailed, "nothing was deleted or overwritten, because the earlier job %s (%s), "+
		"which was to copy the data, %s", copying.ID, copying.Kind, outcome).
		WithHint("make the copy again, or repeat this request to go on without it").WithDetail("job_id", string(copying.ID))
}
