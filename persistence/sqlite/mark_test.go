package sqlite

import "testing"

// A mark that is too low would hide a restore from a backup.
func TestALateReportDoesNotLowerTheMark(t *testing.T) {
	s, _ := failing(t)
	s.lock.raise(9)
	s.lock.raise(6)
	if mark := readMark(s.lock.f); mark != 9 {
		t.Errorf("the mark is %d, want 9", mark)
	}
}
