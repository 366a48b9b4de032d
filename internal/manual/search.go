package manual

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode"
)

const (
	maxResults   = 30
	excerptWords = 36
	// A word counts this many times if it is in the heading of a section, or in the title of its page.
	headingWeight, titleWeight = 4, 2
	// The generated pages repeat each other, and would hide the pages that explain a task.
	generatedWeight = 0.6
	// These are the usual parameters of Okapi BM25.
	saturation, lengthBias = 1.2, 0.75
)

// index ranks sections with Okapi BM25. A section need not have every word, because a pasted error message has names in it.
type index struct {
	sections    []section
	lengths     []int
	totalLength int
	postings    map[string][]posting
}

type posting struct{ section, count int32 }

type result struct {
	section
	Excerpt []word
}

type word struct {
	Text    string
	IsMatch bool
}

func newIndex() *index { return &index{postings: map[string][]posting{}} }

func (x *index) add(sections []section) {
	for _, s := range sections {
		if s.Title == "Options inherited from parent commands" || s.Title == "SEE ALSO" { // Every command's page has them.
			continue
		}
		counts, body := map[string]int32{}, termsOf(s.text)
		for weight, terms := range map[int32][]string{1: body, titleWeight: termsOf(s.PageTitle), headingWeight: termsOf(s.Title)} {
			for _, term := range terms {
				counts[term] += weight
			}
		}
		for term, count := range counts {
			x.postings[term] = append(x.postings[term], posting{int32(len(x.sections)), count})
		}
		x.sections, x.lengths = append(x.sections, s), append(x.lengths, len(body))
		x.totalLength += len(body)
	}
}

// search returns the best section of each of the best pages.
func (x *index) search(query string) (results []result) {
	terms := slices.Compact(slices.Sorted(slices.Values(termsOf(query))))
	scores := x.score(terms)
	ranked := slices.SortedFunc(maps.Keys(scores), func(a, b int32) int {
		return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b))
	})
	for _, n := range ranked {
		s := x.sections[n]
		if !slices.ContainsFunc(results, func(r result) bool { return r.Path == s.Path }) {
			results = append(results, result{s, excerpt(s.text, terms)})
		}
		if len(results) == maxResults {
			break
		}
	}
	return results
}

func (x *index) score(terms []string) map[int32]float64 {
	scores, total := map[int32]float64{}, float64(len(x.sections))
	for _, term := range terms {
		found := float64(len(x.postings[term]))
		rarity := math.Log(1 + (total-found+0.5)/(found+0.5))
		for _, p := range x.postings[term] {
			count, relativeLength := float64(p.count), float64(x.lengths[p.section])*total/float64(max(x.totalLength, 1))
			score := rarity * count * (saturation + 1) / (count + saturation*(1-lengthBias+lengthBias*relativeLength))
			if folder, _, _ := strings.Cut(x.sections[p.section].Path, "/"); folder == "cli" || folder == "terraform" || folder == "ansible" {
				score *= generatedWeight
			}
			scores[p.section] += score
		}
	}
	return scores
}

// excerpt returns the passage with the most different terms.
func excerpt(text string, terms []string) []word {
	fields := strings.Fields(text)
	words, matches := make([]word, len(fields)), make([][]string, len(fields))
	for i, field := range fields {
		matches[i] = slices.DeleteFunc(termsOf(field), func(term string) bool { return !slices.Contains(terms, term) })
		words[i] = word{Text: field, IsMatch: len(matches[i]) > 0}
	}
	best, most := 0, 0
	for i := range words {
		if !words[i].IsMatch {
			continue
		}
		start := max(0, i-excerptWords/4)
		found := slices.Concat(matches[start:min(start+excerptWords, len(words))]...)
		slices.Sort(found)
		if different := len(slices.Compact(found)); different > most {
			best, most = start, different
		}
	}
	return words[best:min(best+excerptWords, len(words))]
}

var stopWords = strings.Fields("a an and are can do does for has have how i in is it my of on or that the to what with")

// termsOf returns the words of a text in lower case and in the singular. A name such as no_room is one word.
func termsOf(text string) []string {
	terms := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	terms = slices.DeleteFunc(terms, func(term string) bool { return slices.Contains(stopWords, term) })
	for i, term := range terms {
		terms[i] = singular(term)
	}
	return terms
}

// singular need not return a real word, because the text and the query both pass through it.
func singular(term string) string {
	if stem, isPlural := strings.CutSuffix(term, "ies"); isPlural && len(stem) > 1 {
		return stem + "y"
	}
	if strings.HasSuffix(term, "sses") {
		return strings.TrimSuffix(term, "es")
	}
	if len(term) > 2 && !strings.HasSuffix(term, "ss") {
		return strings.TrimSuffix(term, "s")
	}
	return term
}
