#!/bin/bash
# coord-fence-ec2: a fence agent for one EC2 instance (docs/switch-off.md). Standard input: action=status|off, region=NAME, instance=i-ID.
# It works from any region or account, and from outside of Amazon. Debian 12's fence_aws does not, although its `status` succeeds.
set -eu
action='' region='' instance='' power_timeout=40

fail() { echo "$*" >&2; exit 1; }
amazon() { aws --region "$region" --output text --cli-connect-timeout 5 --cli-read-timeout 10 ec2 "$@"; }
ec2() { amazon "$@" --instance-ids "$instance"; }

look() {
    local seen
    seen=$(ec2 describe-instances --query "Reservations[].Instances[?InstanceId=='$instance'][].[State.Name, StateReason.Code]") || exit 1
    read -r state reason <<<"$seen"
    [[ $state ]] || fail "instance $instance is not found in $region"
    [[ $state != stopped || $reason != *Hibernate* ]] || fail "instance $instance is hibernated, so its server may wake: terminate it"
    # An interruption may hibernate a Spot instance too, and Amazon's list of reasons has no code that tells the two apart.
    [[ $state != stopped || $reason != Server.SpotInstanceShutdown ]] || fail "Spot instance $instance may be hibernated, so its server may wake: terminate it"
}

is_off() { [[ $state == stopped || $state == terminated ]]; }

# An instance that may not be stopped looks like any other, so the order is tried without effect. That trial is only about the account's rights.
check_right() {
    local said
    said=$(ec2 stop-instances --force --dry-run 2>&1) || true
    [[ $said == *DryRunOperation* ]] || fail "this account may not stop instance $instance: $said"
    # A failover asks for the status before it gives the order, so a failure of this question must not count.
    said=$(amazon describe-instance-attribute --instance-id "$instance" --attribute disableApiStop --query DisableApiStop.Value) || true
    [[ $said != True ]] || fail "instance $instance has stop protection: take it away with modify-instance-attribute --no-disable-api-stop"
}

while IFS='=' read -r key value; do
    case $key in
    action | region | instance | power_timeout) printf -v "$key" %s "$value" ;;
    *) fail "unknown option '$key'" ;;
    esac
done
[[ $region && $instance =~ ^i-[0-9a-f]+$ && $power_timeout =~ ^[0-9]+$ ]] || fail "expected the options region and instance; power_timeout is in seconds"

case $action in
status)
    look
    echo "Machine: $instance"
    if is_off; then echo "Status: OFF"; exit 2; fi
    [[ $state != running ]] || check_right
    echo "Status: ON"
    ;;
off)
    look
    # With --force alone, Amazon first waits for the guest to shut down. Older clients know nothing else.
    is_off || ec2 stop-instances --force --skip-os-shutdown >/dev/null 2>&1 || ec2 stop-instances --force >/dev/null
    until look && is_off; do
        ((SECONDS < power_timeout)) || fail "instance $instance is still $state"
        sleep 1
    done
    ;;
*) fail "expected action=status or off" ;;
esac
