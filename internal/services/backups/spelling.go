package backups

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// expandCron returns the five fields that a nickname of crontab, such as @daily, stands for.
func expandCron(text string) string {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "@hourly":
		return "0 * * * *"
	case "@daily", "@midnight":
		return "0 0 * * *"
	case "@weekly":
		return "0 0 * * 0"
	case "@monthly":
		return "0 0 1 * *"
	case "@yearly", "@annually":
		return "0 0 1 1 *"
	}
	return text
}

// zoneWord matches a word of a time zone's name, with the separator after it.
var zoneWord = regexp.MustCompile(`[A-Za-z]+[^A-Za-z]*`)

// maxZoneWords is the number of words in Africa/Dar_es_Salaam, plus one. It bounds the search of spellTimeZone.
const maxZoneWords = 5

// mixedCaseZones are those with a capital letter inside a word.
var mixedCaseZones = []string{"America/Argentina/ComodRivadavia", "Antarctica/DumontDUrville", "Antarctica/McMurdo", "Brazil/DeNoronha",
	"Chile/EasterIsland", "Mexico/BajaNorte", "Mexico/BajaSur"}

// spellTimeZone corrects the case of an IANA time zone, and returns any other text unchanged. Go cannot list the zones,
// so it tries each word capitalized, in upper case (US/Eastern) and in lower case (Europe/Isle_of_Man).
func spellTimeZone(text string) string {
	if i := slices.IndexFunc(mixedCaseZones, func(zone string) bool { return strings.EqualFold(zone, text) }); i >= 0 {
		return mixedCaseZones[i]
	}
	words := zoneWord.FindAllString(text, -1)
	if _, err := time.LoadLocation(text); err == nil || len(words) > maxZoneWords || strings.Join(words, "") != text {
		return text
	}
	names := []string{""}
	for _, word := range words {
		upper, lower := strings.ToUpper(word), strings.ToLower(word)
		var longer []string
		for _, start := range names {
			longer = append(longer, start+upper[:1]+lower[1:], start+upper, start+lower)
		}
		names = longer
	}
	for _, name := range names {
		if _, err := time.LoadLocation(name); err == nil {
			return name
		}
	}
	return text
}
