package data

import "testing"

// Quoted, empty and repeated terms were dropped or matched literally, so the list showed too many VMs.
func TestAmbiguousQueriesAreRefused(t *testing.T) {
	for _, typed := range []string{"!'prod'", "!“prod”", "state='running'", "zone=", "-l tier", "-l =web", "-l env='prod'", "env=`prod`",
		"-l a=1 -l b=2", "running stopped"} {
		if q, wrong := Find("vms").ParseQuery(typed); q != nil || wrong == "" {
			t.Errorf("%s was read as %v", typed, q)
		}
	}
}

func TestQuotedComparisonsGoToTheServer(t *testing.T) {
	for _, typed := range []string{"labels.env != 'prod'", "name!='web'"} {
		if q, wrong := Find("vms").ParseQuery(typed); q[Expression] != typed || wrong != "" {
			t.Errorf("%s was read as %v (%s)", typed, q, wrong)
		}
	}
}
