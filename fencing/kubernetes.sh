#!/bin/bash
# coord-fence-kubernetes: a fence agent for one pod (docs/switch-off.md). Standard input: action=status|off|on, kubeconfig=FILE, namespace=NAME, pod=NAME.
# Only the kubelet knows that a container has ended. So `off` deletes the pod behind a finalizer, which keeps the kubelet's report readable and the pod's
# successor from starting; `on` removes the finalizer. A pod that is not found never counts as off: it may still run on a node that is cut off.
set -eu
finalizer=coord.failover/fenced
action='' kubeconfig='' namespace='' pod='' power_timeout=40

fail() { echo "$*" >&2; exit 1; }
kube() { kubectl --kubeconfig="$kubeconfig" --namespace="$namespace" --request-timeout=10s "$@"; }
hold() { kube patch "pod/$pod" -p "{\"metadata\": {\"finalizers\": [\"$finalizer\"]}}" "$@"; }
delete() { kube delete "pod/$pod" --grace-period=1 --wait=false "$@"; }

look() {
    local seen
    seen=$(kube get "pod/$pod" -o 'jsonpath={.metadata.uid}|{.metadata.deletionTimestamp}|{.metadata.finalizers}|{.spec.nodeName}|{.status.phase}|{range .status.containerStatuses[*]}<{.state.terminated.reason}>{end}')
    IFS='|' read -r uid deleted finalizers node phase ends <<<"$seen"
    [[ $node ]] || fail "pod $pod has no node yet: it has replaced the pod that ran, whose end can no longer be proven"
    ready=$(kube get "node/$node" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')
}

# A container that has ended starts again unless the phase is final. The control plane writes such a phase, too, for the pods of a node that is not ready.
is_off() {
    [[ $phase =~ ^(Failed|Succeeded)$ && $ends =~ ^(\<(Completed|Error|OOMKilled)\>)+$ && $ready == True ]]
}

while IFS='=' read -r key value; do
    case $key in
    action | kubeconfig | namespace | pod | power_timeout) printf -v "$key" %s "$value" ;;
    *) fail "unknown option '$key'" ;;
    esac
done
[[ $kubeconfig && $namespace && $pod && $power_timeout =~ ^[0-9]+$ ]] || fail "expected the options kubeconfig, namespace and pod; power_timeout is in seconds"

case $action in
status)
    look
    echo "Machine: $uid"
    if is_off; then echo "Status: OFF"; exit 2; fi
    # `off` could not hold this pod, and might hit its successor.
    [[ ! $deleted || $finalizers == *"$finalizer"* ]] || fail "pod $pod is being deleted already, so its end cannot be proven: wait for its successor, whose coordd can fence it"
    for verb in patch delete; do
        kube auth can-i --quiet $verb "pod/$pod" || fail "this account may not $verb pod $pod"
    done
    # An admission webhook may refuse either.
    hold --dry-run=server >/dev/null
    delete --dry-run=server >/dev/null
    echo "Status: ON"
    ;;
off)
    # A pod that is being deleted takes no new finalizer: its end may then be missed, and proves nothing.
    hold
    delete
    look
    until is_off; do
        ((SECONDS < power_timeout)) || fail "the kubelet of $node has not reported the end of pod $pod"
        sleep 0.3
        look
    done
    ;;
on) kube patch "pod/$pod" -p "{\"metadata\": {\"\$deleteFromPrimitiveList/finalizers\": [\"$finalizer\"]}}" ;;
*) fail "expected action=status, off or on" ;;
esac
