#!/usr/bin/env bash
# The Helm chart on a real API server, with its pods in network namespaces, and the programs under cgroup limits.
# Needs root. Arguments go to unittest.
# HIGHWATER names the binary. The Kubernetes programs come from PATH, or from conda-forge.
set -euo pipefail
cd "$(dirname "$0")/../../.."
not_run() {
  echo "kubernetes: NOT RUN, $1"
  exit 0
}
HIGHWATER=$(realpath "${HIGHWATER:-build/release/bin/highwater}")
export HIGHWATER PATH=$PATH:/usr/sbin
{ [ "$(id -u)" = 0 ] && unshare --net --mount true; } || not_run "it needs root and namespaces"
type ip curl kcat > /dev/null || not_run "it needs ip, curl and kcat"
if ! type helm kubectl kube-apiserver kube-controller-manager etcd &> /dev/null; then
  tools=$(build_support/conda_tools.sh kubernetes-helm=4.2 kubernetes-server=1.34 kubernetes-client=1.34 etcd) ||
    not_run "it needs helm, kubectl, kube-apiserver, kube-controller-manager and etcd"
  PATH=$tools:$PATH
fi
helm lint --quiet --strict packaging/helm/highwater
tests/harness/apache/jars.sh 4.3 > /dev/null || true  # without them, one test is skipped
# Nothing reaches the machine's network, and every process ends with the test.
exec timeout 3600 unshare --net --mount --pid --fork --kill-child --mount-proc \
  python3 -m unittest discover -v -t . -s tests/deployment/kubernetes -p '*_test.py' "$@"
