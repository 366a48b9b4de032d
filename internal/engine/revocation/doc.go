// Package revocation keeps a journal of revocations and destructions outside the store, and replays it after a restore.
//
// Journal.Commit derives the entries from each commit, by comparing what a Source says of an object before and after it. An
// entry is stored in the same transaction, which numbers it for all nodes, and is then appended to a file. A replay only
// narrows access. Whether the journal covers a restore is recorded as a selfservice.Coverage.
//
// The package knows the records of the core, and no service. Start at Source, then Journal.
package revocation
