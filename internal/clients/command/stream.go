package cli

// newStream returns a function that prints batches of items as one stream in the chosen output format. Every
// command that keeps printing uses it, so that headings appear once and YAML documents are separated.
func newStream[T any](a *app, l listing[T]) (func(items ...T) error, error) {
	stream, err := newUntypedStream(a, untypedListing(l))
	if err != nil {
		return nil, err
	}
	return func(items ...T) error { return stream(untypedItems(items)) }, nil
}

func newUntypedStream(a *app, l listing[any]) (func(items []any) error, error) {
	if len(a.global.columns) > 0 && (a.isForPeople() || a.isCSV()) {
		var err error
		if l, err = chooseColumns(a, l); err != nil {
			return nil, err
		}
	}
	rows, customRows := newTable(a, l, true), newTable(a, shapedListing(a.shape.columns), true)
	headings := !a.global.noHeaders
	return func(items []any) error {
		switch a.global.output {
		case formatTable, formatWide:
			return rows.print(items)
		case formatColumns:
			documents, err := genericItems(items)
			if err != nil {
				return err
			}
			return customRows.print(documents)
		case formatCSV, formatRawCSV:
			defer func() { headings = false }()
			return printCSV(a, l, items, headings)
		case formatName:
			return printNames(a, l, items)
		case formatJSON, formatJSONLines, formatJQ:
			return printLines(a, items)
		}
		for _, item := range items {
			if err := a.printStreamDocument(item); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// printStreamDocument starts every YAML document with a marker. With --jq, an item may have any number of them.
func (a *app) printStreamDocument(item any) error {
	if a.global.output != formatYAML {
		return a.printDocument(item)
	}
	text, err := a.yamlText(item)
	if err != nil || len(text) == 0 {
		return err
	}
	return a.write(append([]byte("---\n"), text...))
}
