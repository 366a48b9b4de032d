package command

// The compiler copies a generic function, and everything generic that it calls, for each of the many types that hcpctl
// prints. The functions that commands call therefore only convert their arguments with the two functions below, and
// the code that sorts, lays out and prints works on listing[any].

// untypedListing returns a listing for the result of UntypedItems.
func untypedListing[T any](l Listing[T]) Listing[any] {
	return MapListing(l, func(item any) T {
		typed, _ := item.(T) // fails only for a nil interface
		return typed
	})
}

// UntypedItems never returns nil, so that an empty list is [] in JSON.
func UntypedItems[T any](items []T) []any {
	untyped := make([]any, len(items))
	for i := range items {
		untyped[i] = items[i]
	}
	return untyped
}
