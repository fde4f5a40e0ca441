# The first process of {{.Name}}: all that runs on the node descends from it and ends with it.
set -euo pipefail
dir={{.Dir}}
programs={{.Cluster.Opts.Programs}}

echo 0 >{{.DaemonCgroup}}/cgroup.procs  # So that the whole node can be frozen.
hostname {{.Name}}

# Folders that the programs insist on, without making them on the machine itself.
mount --make-rshared /
for place in /run /var/lib /var/log; do mount -t tmpfs tmpfs $place; done
for place in /var/lib/kubelet /var/lib/cni /var/log/pods /var/log/containers; do
  mkdir -p $place "$dir/disk$place"
  mount --bind "$dir/disk$place" $place
done
mount --make-rshared /var/lib/kubelet

# The kubelet sets these unless it finds them so: for the whole machine.
show() { echo "$2" >"/run/${1//\//.}" && mount --bind "/run/${1//\//.}" "/proc/sys/$1"; }
show vm/overcommit_memory 1
show vm/panic_on_oom 0
show kernel/panic 10
show kernel/panic_on_oops 1
show kernel/keys/root_maxkeys 1000000
show kernel/keys/root_maxbytes 25000000
for setting in ipv4/ip_forward ipv4/conf/all/route_localnet bridge/bridge-nf-call-iptables; do
  echo 1 >/proc/sys/net/$setting
done
{{- if ne .Cluster.Opts.IPFamily "ipv4"}}
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
echo 1 >/proc/sys/net/bridge/bridge-nf-call-ip6tables
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
{{- end}}

# keep NAME COMMAND...: runs it, and again whenever it ends, as a node's service manager would.
keep() {
  local name=$1
  shift
  while :; do "$@" >>"$dir/log/$name.log" 2>&1 </dev/null || sleep 0.2; done &
}

# It trusts the private registry.
keep containerd env SSL_CERT_FILE={{.Cluster.PKI "ca.pem"}} containerd --config "$dir/containerd.toml"
until ctr version >/dev/null 2>&1; do sleep 0.05; done
for image in "$programs"/images/*.tar; do
  ctr -n k8s.io images import --digests=false "$image" >>"$dir/log/images.log" 2>&1
done
keep kubelet "$programs/kubelet" --config="$dir/kubelet.yaml" --root-dir=/var/lib/kubelet \
  --cert-dir=/var/lib/kubelet/pki --kubeconfig="{{.Cluster.PKI .User}}.kubeconfig" \
  --hostname-override={{.Name}} --node-ip={{.IPs}}
{{- if not .Cluster.Opts.NoZones}} --node-labels=topology.kubernetes.io/zone={{.Zone}}{{end}}
keep kube-proxy "$programs/kube-proxy" --config="$dir/kube-proxy.yaml"
{{- if .Cluster.Opts.NetworkPolicies}}
keep kube-router kube-router --run-firewall --run-router=false --run-service-proxy=false --enable-cni=false \
  --hostname-override={{.Name}} --kubeconfig="{{.Cluster.PKI "admin.kubeconfig"}}"
{{- end}}
while :; do wait -n || true; done
