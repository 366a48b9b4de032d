package manual

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/kljensen/snowball/english"
)

const (
	maxResults   = 30
	excerptWords = 36
	// A word counts this many times if it is in the heading of a section, or in the title or the path of its page.
	headingWeight, titleWeight = 4, 2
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
		page := termsOf(s.PageTitle + " " + strings.TrimSuffix(s.Path, ".md"))
		for weight, terms := range map[int32][]string{1: body, titleWeight: page, headingWeight: termsOf(s.Title)} {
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
			scores[p.section] += rarity * count * (saturation + 1) / (count + saturation*(1-lengthBias+lengthBias*relativeLength))
		}
	}
	for n := range scores {
		scores[n] *= weightOf(x.sections[n])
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

var stopWords = strings.Fields("a an and are can do docs does for has have how i in is it md my of on or that the to what with")

// termsOf returns the stems of the words of a text. A name such as no_room counts whole, and by its parts.
func termsOf(text string) (terms []string) {
	isSeparator := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for name := range strings.FieldsFuncSeq(strings.ToLower(text), isSeparator) {
		if strings.Contains(name, "_") {
			terms = append(terms, name)
		}
		for part := range strings.SplitSeq(name, "_") {
			if part != "" && !slices.Contains(stopWords, part) {
				terms = append(terms, english.Stem(part, true))
			}
		}
	}
	return terms
}

// weightOf favors the pages that explain a task. The generated ones repeat each other, and those for developers name everything.
func weightOf(s section) float64 {
	weight := 1.0
	switch first, _, _ := strings.Cut(s.Path, "/"); first {
	case "cli", "terraform", "ansible", "ARCHITECTURE.md", "isolation.md", "performance.md", "reliability.md", "testing.md":
		weight = 0.6
	case "reference":
		weight = 0.9
	}
	if s.Title == s.PageTitle { // It says what the whole page is about.
		weight *= 1.2
	}
	return weight
}
