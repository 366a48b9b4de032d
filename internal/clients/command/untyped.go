package command

// The compiler copies a generic function, and everything generic that it calls, for each of the many types that hcpctl
// prints. The functions that commands call therefore only convert their arguments with the two functions below, and
// the code that sorts, lays out and prints works on listing[any].

// untypedListing returns a listing for the result of UntypedItems.
func untypedListing[T any](l Listing[T]) Listing[any] {
	typed := func(item any) T {
		typed, _ := item.(T) // fails only for a nil interface
		return typed
	}
	untyped := MapListing(l, typed)
	if l.Describe != nil {
		untyped.Describe = func(a *App, item any) error { return l.Describe(a, typed(item)) }
	}
	return untyped
}

// UntypedItems never returns nil, so that an empty list is [] in JSON.
func UntypedItems[T any](items []T) []any {
	untyped := make([]any, len(items))
	for i := range items {
		untyped[i] = items[i]
	}
	return untyped
}
