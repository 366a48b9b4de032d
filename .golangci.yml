# Used by deploy/ci/lint.sh, which reports findings in new files only.
version: "2"
linters:
  default: standard
formatters:
  enable:
    - gofmt
issues:
  # With a limit, findings in exempt files could displace findings in new files.
  max-issues-per-linter: 0
  max-same-issues: 0
