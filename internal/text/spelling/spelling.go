// Package spelling finds the word that was perhaps meant, and spells the names of fields as headings.
// Start reading at Suggest or Label.
package spelling

import "strings"

// Suggest is the candidate nearest to word, or one that begins alike; "" if none is near.
// It allows one edit in up to six letters: two would turn rename into resume.
func Suggest(word string, candidates []string) string {
	if near := Nearest(word, candidates, max(1, min(3, (len(word)+1)/4))); near != "" {
		return near
	}
	for _, c := range candidates {
		if len(word) >= 2 && strings.HasPrefix(c, word) {
			return c
		}
	}
	return ""
}

// Nearest is the candidate with the least edit distance, "" if none is within limit.
func Nearest(s string, candidates []string, limit int) string {
	best, found := limit+1, ""
	for _, c := range candidates {
		if d := editDistance(s, c); d < best {
			best, found = d, c
		}
	}
	return found
}

// editDistance is Levenshtein's, a swap of neighbours counting once.
func editDistance(a, b string) int {
	prev2, prev, cur := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range prev {
		prev[j] = j
	}
	for i := 1; i <= len(a); i++ {
		cur[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			cur[j] = min(prev[j]+1, cur[j-1]+1, prev[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				cur[j] = min(cur[j], prev2[j-2]+1)
			}
		}
		prev2, prev, cur = prev, cur, prev2
	}
	return prev[len(b)]
}
