#!/usr/bin/env bash
# Runs `npm test` on a machine that differs from a developer's. Linux only.
set -euo pipefail
cd "$(dirname "$0")/../.."

usage='Usage: bash tools/stages/hostile.sh CONDITION... [-- arguments of npm test]

  fresh-boot      the uptime is one minute
  old-boot        the uptime is one year
  half-hour-zone  the time zone is UTC+05:30
  new-year        the year turns after 45 seconds, for all processes of Node.js
  non-root        the user is not root, and has no capabilities
  one-core        all processes share one core
  busy-loop       a loop competes for that core, or for any one'

uptime='' user=--map-current-user pin=() busy='' year=''
[ $# -gt 0 ] || set -- --help
while [ $# -gt 0 ]; do
  case $1 in
    fresh-boot) uptime=60 ;;
    old-boot) uptime=$((365 * 86400)) ;;
    half-hour-zone) export TZ=Asia/Kolkata ;;
    new-year) year=$(($(date +%Y) + 1)) ;;
    non-root) user='--map-user=1000 --map-group=1000' ;;
    one-core) pin=(taskset -c "$(taskset -cp $$ | grep -oE '[0-9]+$')") ;;
    busy-loop) busy=1 ;;
    --) shift && break ;;
    *) echo "$usage" >&2 && exit 2 ;;
  esac
  shift
done

node tools/bootstrap.mjs install
if [ -n "$year" ]; then
  export CLOCK_OFFSET_MS=$((($(date -d "$year-01-01" +%s) - $(date +%s) - 45) * 1000))
  export NODE_OPTIONS="${NODE_OPTIONS:-} --require \"$PWD/tools/stages/shifted-clock.cjs\""
fi
if [ -n "$busy" ]; then
  "${pin[@]}" sh -c 'while :; do :; done' &
  trap 'kill $!' EXIT
fi
read -ra namespaces <<< "--user $user"
if [ -n "$uptime" ]; then
  offset=$((uptime - $(cut -d. -f1 /proc/uptime)))
  namespaces+=(--time "--monotonic=$offset" "--boottime=$offset" --fork)
fi
"${pin[@]}" unshare "${namespaces[@]}" npm test -- "$@"
