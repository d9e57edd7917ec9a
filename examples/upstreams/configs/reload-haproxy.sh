#!/bin/sh
# Reloads HAProxy 2.5 or later, and fails unless it has taken the new configuration.
# socat succeeds either way, so this reads the master's counts of reloads and of failures in a row.
socket=${1:?usage: reload-haproxy.sh MASTER_SOCKET}

ask() { echo "$1" | socat -t 5 - "UNIX:$socket"; }
counts() { ask 'show proc' | grep -o 'master  *[0-9]* \[failed: [0-9]*\]'; }
fail() {
  echo "$1" >&2
  exit 1
}

before=$(counts) || fail "no master of HAProxy 2.5 or later answers at $socket"
ask reload
# The socket is closed during a reload.
for _ in $(seq 160); do
  case $(counts 2> /dev/null) in
    '' | "$before") sleep 0.05 ;;
    *'[failed: 0]') exit 0 ;;
    *) fail 'HAProxy has refused the reload; its log says why' ;;
  esac
done
fail 'HAProxy has not finished the reload'
