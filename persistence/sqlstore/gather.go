package sqlstore

// GroupToAwait is how many commits a writer that has just served a group should wait for, within its commit delay.
// Most commits are soon followed by another one of the same job or client, and a transaction costs several times as
// much as a commit in it. A lone client never waits.
func GroupToAwait(served, queued, limit int) int {
	if concurrent := served + queued; concurrent >= 3 {
		return min(concurrent-concurrent/8, limit)
	}
	return 0
}
