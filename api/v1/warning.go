package v1

// WarningHeader is the response header that says why an accepted change, or its dry run, may not do what its sender
// expects. Each value is one warning, as percent-encoded UTF-8.
const WarningHeader = "Request-Warning"
