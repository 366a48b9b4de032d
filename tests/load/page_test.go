package load

import (
	"os"
	"strings"
	"testing"
)

func TestARunOfOneSectionKeepsTheOthers(t *testing.T) {
	begin, end := marks("lists")
	page := "# Title\n" + begin + "old\n" + end + "\nnot generated\n"
	next, err := replace(page, "lists", "new\n")
	if want := strings.Replace(page, "old", "new", 1); err != nil || next != want {
		t.Errorf("the page is %q, %v; want %q", next, err, want)
	}
	if _, err := replace(page, "watch", ""); err == nil {
		t.Error("a place that is not on the page was written")
	}
}

// Whoever renames a section or a place leaves figures of the old one on the page.
func TestThePageHasAPlaceForEachSection(t *testing.T) {
	page, err := os.ReadFile("../../docs/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	baseline, err := place(string(page), "baseline")
	if err != nil || !strings.HasPrefix(baseline, baselineHeader) {
		t.Errorf("the baseline table is %q, %v", baseline, err)
	}
	for _, s := range sections() {
		if s.name == comparison {
			continue
		}
		if _, err := place(string(page), s.name); err != nil {
			t.Error(err)
		}
		if strings.Count(baseline, " "+s.name) != 1 {
			t.Errorf("section %s does not have exactly one baseline", s.name)
		}
	}
}

func TestEachSectionKeepsTheBaselineOfItsRun(t *testing.T) {
	table := ""
	for _, step := range []struct{ section, cells, want string }{
		{"calls", "a | 1", "| calls | a | 1 |\n"},
		{"watch", "a | 1", "| calls, watch | a | 1 |\n"},
		{"calls", "a | 2", "| watch | a | 1 |\n| calls | a | 2 |\n"},
		{"watch", "a | 2", "| calls, watch | a | 2 |\n"},
	} {
		if table = withBaseline(table, step.section, step.cells); table != baselineHeader+step.want {
			t.Fatalf("after %s with %q the table is\n%s", step.section, step.cells, table)
		}
	}
}
