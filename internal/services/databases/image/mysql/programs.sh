#!/usr/bin/env bash
# Compiles Vitess, and fetches MySQL from conda-forge. deploy/servicevm/image.sh caches the result.
#
#   programs.sh key           prints what determines the result
#   programs.sh install DIR   puts the programs below DIR
self=$(realpath "$0")
# shellcheck source=deploy/ci/lib.sh
. "$(dirname "$0")/../../../../../deploy/ci/lib.sh"

vitess=vitess.io/vitess@v0.24.4 vitess_sum=h1:fjIFc28fGYF6Bxu4heHsKvx+huPbA4NmIeLJL4clbc8=

# conda_packages prints a line for each package: its file, its SHA-256, and the patterns of the files that the image needs.
conda_packages() {
  paste - - <<END
mysql-server-8.4.2-hcd6732d_0.conda f14c19c102e946f1711df7f4f7eb1a72699bdf3a2243befbd0b8d312c4ae708f
  bin/mysqld bin/innochecksum lib/plugin/auth_socket.so lib/plugin/mysql_clone.so lib/plugin/semisync_* lib/plugin/*_reference_cache.so
mysql-common-8.4.2-h70512c7_0.conda b97e35332749df76d7c145e934ddd7f3585bebcd11d66accfc84b18c61197692
  share/mysql/charsets share/mysql/english
icu-75.1-he02047a_0.conda 71e750d509f5fa3421087ba88ef9a7b9be11c53174af3aa4d06aff4c18b38e8e
  lib/libicuuc.so.* lib/libicui18n.so.* lib/libicudata.so.*
libprotobuf-4.25.3-hd5b35b9_1.conda 8b5e4e31ed93bf36fd14e9cf10cd3af78bb9184d0f1f87878b8d28c0374aa4dc
  lib/libprotobuf-lite.so.*
libabseil-20240116.2-cxx17_he02047a_1.conda 945396726cadae174a661ce006e3f74d71dbd719219faf7cc74696b267f7b0b5
  lib/libabsl_*.so.*
END
}

# fetch_mysql DIR installs no dependencies, and runs nothing from a package.
fetch_mysql() {
  local file checksum patterns micromamba downloads=$scratch/downloads
  micromamba=$(command -v "${MAMBA_EXE:-micromamba}") ||
    die "the mysql image has programs from conda-forge, and micromamba is not installed" \
      "install micromamba from https://mamba.readthedocs.io, and put it on PATH"
  mkdir -p "$1"
  while read -r file checksum patterns; do
    say "fetching $file"
    CONDA_PKGS_DIRS=$downloads "$micromamba" create --quiet --yes --download-only --prefix "$downloads/unused" \
      "https://conda.anaconda.org/conda-forge/linux-64/$file" >&2 </dev/null || die "micromamba could not download $file"
    file=$(find "$downloads" -name "$file")
    sha256sum --check --status <<<"$checksum  $file" || die "${file##*/} does not have the checksum in $self"
    # shellcheck disable=SC2086 # The patterns are to be expanded.
    (cd "${file%.conda}" && cp --recursive --no-dereference --parents $patterns "$1")
    rm -rf "$downloads"
  done < <(conda_packages)
}

# replace_once FILE OLD NEW
replace_once() {
  local text
  [ "$(grep -cF "$2" "$1")" = 1 ] || die "$1 of $vitess has changed" "review patch_vitess in $self"
  text=$(<"$1")
  printf '%s\n' "${text/"$2"/"$3"}" >"$1"
}

# patch_vitess closes two ways in which a failover loses acknowledged commits.
patch_vitess() {
  local manager=go/vt/vttablet/tabletmanager
  # A failover must also stop a replica that is trying to reconnect, or that can still acknowledge commits of the former primary.
  replace_once $manager/rpc_replication.go '!rs.IOHealthy()' 'rs.IOState == replication.ReplicationStateStopped'
  # A replica drops its relay log when it starts, so it must not count in a failover until it has received that again.
  replace_once $manager/tm_init.go 'return primaryStatus.Position, nil' 'return primaryStatus.Position, tm.awaitRelayLog(primaryPosition)'
  cat >>$manager/tm_init.go <<'END'

func (tm *TabletManager) awaitRelayLog(wanted replication.Position) error {
	for {
		status, err := tm.MysqlDaemon.ReplicationStatus(tm.BatchCtx)
		if err != nil || status.RelayLogPosition.AtLeast(wanted) {
			return err
		}
		if status.IOState == replication.ReplicationStateStopped {
			return fmt.Errorf("replication stopped before it had received the primary's log: %s", status.LastIOError)
		}
		time.Sleep(100 * time.Millisecond)
	}
}
END
}

# compile_vitess DIR builds in a copy of the module, because Go installs no module that has replace directives.
compile_vitess() {
  local module
  [ -z "${HCP_GO:-}" ] || PATH=${HCP_GO%/*}:$PATH # sudo resets PATH.
  need_go
  cd "$scratch"
  module=$(go mod download -json "$vitess") || die "Go could not download $vitess: $module"
  grep -qF "\"Sum\": \"$vitess_sum\"" <<<"$module" || die "$vitess does not have the checksum in $self"
  cp --recursive --no-preserve=mode "$(go env GOMODCACHE)/$vitess" vitess
  cd vitess
  patch_vitess
  say "compiling $vitess, which takes some minutes"
  go_build -buildvcs=false -ldflags='-s -w' -o "$1/" ./go/cmd/{vttablet,vtgate,vtorc,vtctldclient}
}

case ${1:-} in
key)
  printf '%s\t%s\n' "$vitess" "$vitess_sum" programs.sh "sha256:$(sha256sum <"$self" | cut -d" " -f1)"
  conda_packages | awk '{print "conda-forge/" $1 "\tsha256:" $2}'
  ;;
install)
  use_scratch
  fetch_mysql "$2/opt/mysql"
  compile_vitess "$2/opt/vitess/bin"
  chmod -R u=rwX,go=rX "$2/opt"
  ;;
*) die "usage: programs.sh key | install DIR" ;;
esac
