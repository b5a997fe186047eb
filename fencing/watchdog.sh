#!/bin/bash
# coord-fence-watchdog: makes this machine's own watchdog reset the machine (docs/switch-off.md). Standard input: action=status|off, device=/dev/watchdogN.
# `status` does not open the device, since that arms it. `status` never says OFF: a program cannot confirm that its own machine has stopped.
set -eu
action='' device='' sysfs=/sys/class/watchdog

fail() { echo "$*" >&2; exit 1; }

while IFS='=' read -r key value; do
    case $key in
    action | device | sysfs) printf -v "$key" %s "$value" ;;
    *) fail "unknown option '$key'" ;;
    esac
done
state=$sysfs/${device##*/}/state
[[ -w $device && -r $state ]] || fail "expected device=/dev/watchdogN, which this account may write to, and $state"
[[ $(<"$state") == inactive ]] || fail "$device is armed already: another program uses it"

case $action in
status) echo "Status: ON" ;;
off)
    printf 1 >"$device" # closed without a "V", the watchdog keeps counting down
    [[ $(<"$state") == active ]] || fail "$device has stopped when it was closed: load its driver with nowayout=1"
    ;;
*) fail "expected action=status or off" ;;
esac
