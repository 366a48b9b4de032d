package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

const module = "github.com/lotuscloud/hcp"

// event is a line of go test -json.
type event struct {
	Action  string
	Package string
	Test    string  `json:",omitempty"`
	Output  string  `json:",omitempty"`
	Elapsed float64 `json:",omitempty"`
}

type testID struct{ dir, name string }

// events stores the output of a suite, and follows it for the progress and the results.
type events struct {
	file     io.Writer
	stage    *stage
	progress *progress
	partial  []byte
	results  map[testID]string // pass, fail or skip
}

func newEvents(file io.Writer, s *stage, p *progress) *events {
	return &events{file: file, stage: s, progress: p, results: map[testID]string{}}
}

func (e *events) Write(chunk []byte) (int, error) {
	e.partial = append(e.partial, chunk...)
	for {
		line, rest, complete := bytes.Cut(e.partial, []byte("\n"))
		if !complete {
			return e.file.Write(chunk)
		}
		e.partial = rest
		var next event
		if json.Unmarshal(line, &next) == nil {
			e.follow(next)
		}
	}
}

func (e *events) follow(next event) {
	if next.Action != "pass" && next.Action != "fail" && next.Action != "skip" {
		return
	}
	dir := strings.TrimPrefix(next.Package, module+"/")
	e.results[testID{dir, next.Test}] = next.Action
	if strings.Contains(next.Test, "/") {
		return
	}
	if next.Test != "" {
		e.stage.done.Add(1)
	}
	if next.Action == "fail" {
		e.progress.printf("%s: FAIL %s %s", e.stage.name, dir, next.Test)
	}
}

// checkAllRan fails if a selected test did not run, as after a rename: go test accepts a pattern that matches nothing.
// In make test-long, a skip does not count either.
func (e *events) checkAllRan(s suite, selections []selection) error {
	var missing []error
	for _, selected := range selections {
		for _, test := range selected.Run {
			result := e.results[testID{selected.Dir, test}]
			if result == "" || result == "skip" && s.Command == testLong {
				missing = append(missing, fmt.Errorf("%s of %s is assigned to this suite and did not run", test, selected.Dir))
			}
		}
	}
	return errors.Join(missing...)
}

var skipLine = regexp.MustCompile(`(?m)^SKIP: ([^:]+): (.*)$`)

// script stores the result of a script as a test. Each line "SKIP: what: reason" becomes a skipped test.
func (e *events) script(name, out string, failure error) error {
	result := "pass"
	if failure != nil {
		result = "fail"
	}
	all := []event{{Action: "run", Test: name}}
	for line := range strings.Lines(out) {
		all = append(all, event{Action: "output", Test: name, Output: "    " + line})
	}
	all = append(all, event{Action: result, Test: name, Elapsed: e.progress.elapsed(e.stage).Seconds()})
	for _, skip := range skipLine.FindAllStringSubmatch(out, -1) {
		all = append(all,
			event{Action: "run", Test: skip[1]},
			event{Action: "output", Test: skip[1], Output: "    " + skip[2] + "\n"},
			event{Action: "skip", Test: skip[1]})
	}
	encoder := json.NewEncoder(e.file)
	for _, next := range append(all, event{Action: result}) {
		next.Package = name
		if err := encoder.Encode(next); err != nil {
			return err
		}
	}
	return nil
}
