package command

// NewStream returns a function that prints batches of items as one stream in the chosen output format. Every
// command that keeps printing uses it, so that headings appear once and YAML documents are separated.
func NewStream[T any](a *App, l Listing[T]) (func(items ...T) error, error) {
	stream, err := newUntypedStream(a, untypedListing(l))
	if err != nil {
		return nil, err
	}
	return func(items ...T) error { return stream(UntypedItems(items)) }, nil
}

func newUntypedStream(a *App, l Listing[any]) (func(items []any) error, error) {
	if len(a.Global.Columns) > 0 && (a.IsForPeople() || a.IsCSV()) {
		var err error
		if l, err = chooseColumns(a, l); err != nil {
			return nil, err
		}
	}
	rows, customRows := newTable(a, l, true), newTable(a, shapedListing(a.shape.columns), true)
	headings := !a.Global.noHeaders
	return func(items []any) error {
		switch a.Global.Output {
		case FormatTable, FormatWide:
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
		case FormatName:
			return printNames(a, l, items)
		case FormatJSON, FormatJSONLines, formatJQ:
			return PrintLines(a, items)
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
func (a *App) printStreamDocument(item any) error {
	if a.Global.Output != formatYAML {
		return a.PrintDocument(item)
	}
	text, err := a.yamlText(item)
	if err != nil || len(text) == 0 {
		return err
	}
	return a.Write(append([]byte("---\n"), text...))
}
