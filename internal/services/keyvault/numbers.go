package keyvault

import "time"

// A restored store cannot know which version numbers were given out after its backup, or after an earlier restore. Only the
// clock goes on, so the numbers of a key or a secret continue from its age. That depends on nothing else in the backup, and
// therefore holds for any sequence of restores.

const (
	// numbersAhead allows for a resource that gets many versions right after it has been created.
	numbersAhead = 1000
	// numberEvery is the average pace of new versions up to which no number is used twice. A faster one would take the numbers
	// beyond the 32 bits that some of Vault's clients have for them. This one does so only for a resource of almost seven years.
	numberEvery = 100 * time.Millisecond
)

// firstUnusedNumber returns a number above those of all versions that a resource can have got by a time.
func firstUnusedNumber(createdAt, by time.Time) int {
	return numbersAhead + 1 + int(max(by.Sub(createdAt), 0)/numberEvery)
}

// nextNumber returns the number of the next version of a resource that the backup had, given the one that follows its last.
// The skip counts from the present if that is later than the resume, whose clock may have been behind.
func (r Restore) nextNumber(following int, createdAt, now time.Time) int {
	atResume := firstUnusedNumber(createdAt, r.At)
	if following >= atResume {
		return following
	}
	return max(atResume, firstUnusedNumber(createdAt, now))
}
