# Sourced by demo.sh and cloud.sh: the steps that both demos take.
# shellcheck shell=bash
# shellcheck source=deploy/demo/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

explain_failure() {
  local log=${D#"$PWD"/}/hcpd.log
  if [ -e "$log" ]; then
    echo "The demo failed. The hcpd log is $log. To start over, run: make demo-clean && make $DEMO" >&2
  else
    echo "The demo failed before hcpd was started. Fix the error above, then run: make $DEMO" >&2
  fi
}
trap '[ $? = 0 ] || explain_failure' EXIT

build_programs() {
  say "building hcpd and hcpctl (the first build takes minutes)"
  build_bin || die "building hcpd and hcpctl failed" "see the errors above, or run make build"
}

prepare() {
  [ "$(uname -m)" = x86_64 ] || die "the demo needs x86_64, and this computer is $(uname -m)"
  need_go
  need_root "make $DEMO"
  mkdir -p "$D"
  chmod 711 "$D" # hcpd's log and the ready file have tokens; QEMU may have to pass
  together build_programs install_libvirt # which mostly waits for the network
  IMAGE_FILE=$(deploy/guest/build.sh)
}

# hcpd is started again when it was built anew since; its data stay.
hcpd() {
  if alive && [ "$(cat "$D/libvirt" 2>/dev/null)" = "$LIBVIRT" ] &&
    [ "$(stat -Lc %i "/proc/$(daemon)/exe")" = "$(stat -c %i bin/hcpd)" ]; then
    say "hcpd is already running at $(ready url)"
    return
  fi
  stop_hcpd
  say "starting hcpd on $LISTEN"
  local pid until=$((SECONDS + 60))
  (umask 077 && : >"$D/hcpd.log")
  setsid bin/hcpd --dev ${LIBVIRT:+--libvirt "$LIBVIRT"} --data "$D/data" --listen "$LISTEN" --admin-listen "$ADMIN_LISTEN" \
    --ready-file "$D/ready.json" --log.format text </dev/null >>"$D/hcpd.log" 2>&1 &
  pid=$!
  echo "$pid" >"$D/hcpd.pid"
  echo "$LIBVIRT" >"$D/libvirt"
  until [ -s "$D/ready.json" ]; do
    kill -0 "$pid" 2>/dev/null || {
      rm -f "$D/hcpd.pid"
      grep -E '^(hcpd:|Try:|Cause:|panic)' "$D/hcpd.log" >&2 || tail -n 5 "$D/hcpd.log" >&2
      die "hcpd did not start; see the errors above" "if a port is in use, stop its process or run DEMO_LISTEN=127.0.0.1:18080 DEMO_ADMIN_LISTEN=127.0.0.1:18081 make $DEMO"
    }
    [ $SECONDS -lt $until ] || die "hcpd is not ready after 60 s" "see $D/hcpd.log"
    sleep 0.1
  done
  say "hcpd is listening on $(ready url)"
}

# image CLUSTER ZONE: imports the guest image into a libvirt cluster. If another image has its name,
# the checksum is appended.
image() {
  local sum have
  sum=$(sha256sum "$IMAGE_FILE" | cut -d' ' -f1)
  IMAGE=tiny-linux
  have=$(operator image get "$IMAGE" -o json 2>/dev/null | field sha256 || true)
  if [ -n "$have" ] && [ "$have" != "$sum" ]; then
    IMAGE=tiny-linux-${sum:0:8}
    have=$(operator image get "$IMAGE" -o json 2>/dev/null | field sha256 || true)
  fi
  # an image is offered in the zones of the clusters that have its bytes
  if [ -z "$have" ] || ! operator image get "$IMAGE" -o json | grep -q "\"$2\""; then
    show operator image import "$IMAGE_FILE" --name "$IMAGE" --cluster "$1"
  fi
}

# show COMMAND...: prints what a person would type, then does it.
show() {
  local who=$1 word typed=hcpctl
  shift
  for word; do
    if [[ $word == *[^[:alnum:]_./:=,-]* ]]; then typed+=" ${word@Q}"; else typed+=" $word"; fi
  done
  printf '\n\033[1m$ %s\033[0m%s\n' "$typed" "$([ "$who" = operator ] && echo '    # as operator')"
  "$who" "$@"
}
