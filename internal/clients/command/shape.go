package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"text/template"

	"github.com/itchyny/gojq"

	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// shape is what --jq and the forms with an expression (-o jsonpath=...) make of
// the answer. It is compiled before anything is sent: a wrong expression must not
// be noticed after a machine was made.
type shape struct {
	query   *gojq.Code // --jq
	text    func(document any) (string, error)
	columns []shapedColumn
}

// shapedColumn is one of -o custom-columns.
type shapedColumn struct {
	head string
	cell *gojq.Code
}

// compileShape reads -o KIND=EXPRESSION and --jq.
func (a *App) compileShape() error {
	g := &a.Global
	kind, expression, hasExpression := strings.Cut(g.Output, "=")
	needsExpression := kind == formatJSONPath || kind == formatTemplate || kind == formatColumns
	if needsExpression {
		g.Output = kind
	}
	var err error
	switch {
	case needsExpression && (!hasExpression || expression == ""):
		return failure.Usage("invalid_flag", "-o %s requires an expression, for example %s", kind, formatExamples[kind])
	case kind == formatJSONPath:
		a.shape.text, err = jsonPathText(expression)
	case kind == formatTemplate:
		a.shape.text, err = templateText(expression)
	case kind == formatColumns:
		a.shape.columns, err = parseShapedColumns(expression)
	}
	if err != nil {
		return failure.Usage("invalid_expression", "invalid expression for -o %s: %v; example: %s", kind, err, formatExamples[kind])
	}
	if g.jq == "" {
		return nil
	}
	if a.shape.query, err = compileJQ(g.jq); err != nil {
		return failure.Usage("invalid_expression", "invalid --jq expression: %v", err)
	}
	switch g.Output {
	case FormatTable:
		g.Output = formatJQ
	case FormatJSON, FormatJSONLines, formatYAML:
	default:
		return failure.Usage("invalid_flag", "--jq works only with -o json, jsonl or yaml, or without -o, not with -o %s", g.Output)
	}
	return nil
}

var formatExamples = map[string]string{
	formatJSONPath: `-o jsonpath='{.items[*].name}'`,
	formatTemplate: `-o go-template='{{range .items}}{{.name}} {{end}}'`,
	formatColumns:  `-o custom-columns=NAME:.name,CPUS:.flavor.vcpus`,
}

func compileJQ(program string) (*gojq.Code, error) {
	q, err := gojq.Parse(program)
	if err != nil {
		return nil, err
	}
	return gojq.Compile(q)
}

func jsonPathText(expression string) (func(any) (string, error), error) {
	if !strings.Contains(expression, "{") {
		expression = "{" + expression + "}"
	}
	program, err := jsonPathProgram(expression)
	if err != nil {
		return nil, err
	}
	code, err := compileJQ(program)
	if err != nil {
		return nil, err
	}
	return func(document any) (string, error) {
		results, err := runJQ(code, document)
		if err != nil || len(results) == 0 {
			return "", err
		}
		return fmt.Sprint(results[0]), nil
	}, nil
}

func templateText(expression string) (func(any) (string, error), error) {
	t, err := template.New("output").Parse(expression)
	if err != nil {
		return nil, err
	}
	return func(document any) (string, error) {
		var b strings.Builder
		err := t.Execute(&b, document)
		return b.String(), err
	}, nil
}

func parseShapedColumns(expression string) (columns []shapedColumn, err error) {
	for part := range strings.SplitSeq(expression, ",") {
		head, path, ok := strings.Cut(part, ":")
		if !ok || head == "" || path == "" {
			return nil, fmt.Errorf("%q is not HEADING:PATH", part)
		}
		q, err := jqPath(strings.Trim(path, "{}"))
		if err != nil {
			return nil, err
		}
		code, err := compileJQ(jqText(q, ","))
		if err != nil {
			return nil, err
		}
		columns = append(columns, shapedColumn{head, code})
	}
	return columns, nil
}

// generic is v as JSON has it, numbers as they are written.
func generic(v any) (any, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return decodeGeneric(b)
}

func decodeGeneric(b []byte) (document any, err error) {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.UseNumber()
	err = dec.Decode(&document)
	return document, err
}

// runJQ gives all results of a program.
func runJQ(code *gojq.Code, document any) (results []any, err error) {
	for iter := code.Run(document); ; {
		v, ok := iter.Next()
		if !ok {
			return results, nil
		}
		if err, isErr := v.(error); isErr {
			return results, err
		}
		results = append(results, v)
	}
}

// shapeFailed is an expression that does not suit the answer. The command did its work.
func shapeFailed(err error) error {
	f := failure.Usage("expression_failed", "the expression failed on the response: %v", err)
	f.Hint = "the command itself succeeded; use -o json to inspect the response"
	return f
}

// shapedListing shows things in the columns of -o custom-columns.
func shapedListing(columns []shapedColumn) Listing[any] {
	l := Listing[any]{Noun: "resources"}
	for _, c := range columns {
		l.Columns = append(l.Columns, Column[any]{Head: c.head, Keep: true, Cell: func(_ *App, item any) string {
			results, err := runJQ(c.cell, item)
			if err != nil || len(results) == 0 {
				return ""
			}
			return fmt.Sprint(results[0])
		}})
	}
	return l
}
