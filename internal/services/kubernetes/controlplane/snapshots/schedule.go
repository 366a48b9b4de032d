package snapshots

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	// Interval is the time between two scheduled backups.
	Interval = time.Hour

	day        = 24 * time.Hour
	timeLayout = "20060102-150405"
	scheduled  = "-auto"
)

var namePattern = regexp.MustCompile(`^(\d{8}-\d{6})-v(\d+\.\d+)-(?:auto|[0-9a-f]{12})$`)

// Name has all that a listing needs to know. The request is empty for a scheduled backup.
func Name(now time.Time, version, request string) string {
	return now.UTC().Format(timeLayout) + "-v" + version + suffix(request)
}

func suffix(request string) string {
	if request == "" {
		return scheduled
	}
	return fmt.Sprintf("-%.6x", sha256.Sum256([]byte(request)))
}

func parseName(name string) (_ k8s.Backup, isValid bool) {
	match := namePattern.FindStringSubmatch(name)
	if match == nil {
		return k8s.Backup{}, false
	}
	takenAt, err := time.Parse(timeLayout, match[1])
	return k8s.Backup{Name: name, Version: match[2], TakenAt: takenAt}, err == nil
}

// IsDue reports whether a request, or else the schedule, lacks its backup. One from a wrong clock does not stop the schedule.
func IsDue(backups []k8s.Backup, request string, now time.Time) bool {
	return !slices.ContainsFunc(backups, func(b k8s.Backup) bool {
		if request != "" {
			return strings.HasSuffix(b.Name, suffix(request))
		}
		return b.TakenAt.After(now.Add(-Interval)) && b.TakenAt.Before(now.Add(time.Minute))
	})
}

// LatestAfter takes backups oldest first. It returns the last one from before a time, unless that is not after the named one.
func LatestAfter(backups []k8s.Backup, name string, before time.Time) string {
	for _, b := range slices.Backward(backups) {
		if b.Name == name {
			break
		}
		if b.TakenAt.Before(before) {
			return b.Name
		}
	}
	return ""
}

// Expired takes backups oldest first. Within the retention, it keeps those of the last 24 hours, the first of each day,
// and all that were requested.
func Expired(backups []k8s.Backup, retentionDays int, now time.Time) (names []string) {
	var lastDay time.Time
	for _, b := range backups {
		age, itsDay := now.Sub(b.TakenAt), b.TakenAt.Truncate(day)
		isSurplus := age > day && itsDay.Equal(lastDay) && strings.HasSuffix(b.Name, scheduled)
		if isSurplus || age > time.Duration(retentionDays)*day {
			names = append(names, b.Name)
		} else {
			lastDay = itsDay
		}
	}
	return names
}
