#!/usr/bin/env bash
# Builds, checks and tests the web console in api/web.
#   web.sh build                        make web: rebuilds api/web/dist
#   web.sh verify                       fails unless a rebuild is identical to api/web/dist
#   web.sh lint                         runs tsc, ESLint and Prettier, unless they have passed on the same files
#   web.sh test PROJECT [SPEC [FLAG…]]  runs Playwright against the programs in bin; PROJECT is direct, gateway or kinds
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/ci/node.sh
. deploy/ci/node.sh

# sources lists the files of the console, tracked or not, without the export and what git ignores.
sources() {
  local file
  git ls-files -z --cached --others --exclude-standard -- api/web api/v1/openapi.json | sort -zu |
    while IFS= read -rd '' file; do
      if [[ -e $file && $file != api/web/dist/* && $file != *.go ]]; then printf '%s\0' "$file"; fi
    done
}

# export_console sets exported to a new export. It builds in a copy of the sources, so that neither the path of the
# checkout nor an ignored file in it affects the result.
export_console() {
  mkdir -p "$web_cache"
  copy=$(mktemp -d "$web_cache/build.XXXX")
  trap 'rm -rf "$copy"' EXIT
  sources | xargs -0 cp --parents --target-directory "$copy"
  link_modules "$copy/api/web"
  exported=$copy/api/web/out
  (cd "$copy/api/web" && npm run --silent build && node licenses.js >out/licenses.txt) >"$copy/log" 2>&1 ||
    { cat "$copy/log" >&2; die "the web console could not be built" "fix the error above, then run make web"; }
  rm "$exported/404.html" # hcpd serves index.html for every route.
  find "$exported" -type d -empty -delete # Git would not keep them.
}

build() {
  export_console
  rm -rf api/web/dist
  cp -r "$exported" api/web/dist
  say "api/web/dist is built; make build embeds it in hcpd"
}

verify() {
  export_console
  diff --recursive --brief api/web/dist "$exported" || die "api/web/dist differs from a rebuild" "run make web, and commit api/web/dist"
}

# lint_script FILE checks a Node.js script outside of the console with the console's tools.
lint_script() (
  cd api/web
  node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --module nodenext \
    --typeRoots node_modules/@types --types node "../../$1" &&
    node_modules/.bin/eslint --global Buffer,URLSearchParams,console,process --stdin --stdin-filename "${1##*/}" <"../../$1" &&
    diff "../../$1" <(node_modules/.bin/prettier --stdin-filepath "${1##*/}" <"../../$1")
)

lint() {
  local inputs script scripts passes=${web_cache%/*}/passes status=0
  mapfile -t scripts < <(git ls-files --cached --others --exclude-standard '*/runtimes/*.mjs' '*/functions/*.mjs')
  inputs=$({ sources | xargs -0 sha256sum "$0" "${scripts[@]}"; node --version; } | sha256sum)
  local pass=$passes/web-lint-${inputs%% *}
  [ ! -e "$pass" ] || { say "lint: the web console has passed with the same files"; return; }
  link_modules api/web
  (cd api/web && npm run --silent lint) || status=1
  (cd api/web && node_modules/.bin/prettier --check --log-level warn .) || status=1
  for script in "${scripts[@]}"; do lint_script "$script" || status=1; done
  [ "$status" = 0 ] || die "the web console has lint findings" "fix them; npx prettier --write . in api/web fixes the formatting"
  mkdir -p "$passes"
  touch "$pass"
}

run_specs() {
  local selection
  case ${1:-} in
    direct | gateway) selection=(./tests/web -run "^TestConsole\$/^$1\$") ;;
    kinds) selection=(./cmd/hcpd -run '^TestConsoleWithTestKinds$') ;;
    *) die "there is no Playwright project \"${1:-}\"" "use direct, gateway or kinds" ;;
  esac
  [ -x bin/hcpd ] || die "bin/hcpd is missing" "run make build"
  need_go
  link_modules api/web
  HCPTEST_BIN=$PWD/bin go test -count 1 -vet=off -timeout 30m -v "${selection[@]}" -args -- "${@:2}"
}

case ${1:-} in
  lint | verify) if find_node; then "$1"; else skip_check "web console $1" "$no_node"; fi ;;
  build | test)
    find_node || die "$no_node" "install Node.js from https://nodejs.org/"
    if [ "$1" = build ]; then build; else run_specs "${@:2}"; fi
    ;;
  *) die "there is no command \"${1:-}\"" "use build, verify, lint or test" ;;
esac
