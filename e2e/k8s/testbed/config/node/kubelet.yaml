apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: true}
  x509: {clientCAFile: {{.Cluster.PKI "ca.pem"}}}
authorization: {mode: Webhook}
tlsCertFile: "{{.Cluster.PKI .User}}.pem"
tlsPrivateKeyFile: "{{.Cluster.PKI .User}}-key.pem"
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
clusterDNS: ["{{.Cluster.PodDNS}}"]
clusterDomain: {{.Cluster.Opts.Domain}}
resolvConf: {{.Dir}}/resolv.conf
volumePluginDir: /var/lib/kubelet/volume-plugins
cgroupDriver: cgroupfs
cgroupRoot: {{.Cgroup}}
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: 20000
# A lost node is noticed after seconds, and a container that fails comes back after seconds.
nodeStatusUpdateFrequency: 2s
nodeLeaseDurationSeconds: 8
featureGates: {KubeletCrashLoopBackOffMax: true}
crashLoopBackOff: {maxContainerRestartPeriod: 4s}
# All nodes share one disk, which is nobody's fault here.
evictionHard: {memory.available: 64Mi, nodefs.available: 1%, nodefs.inodesFree: 1%, imagefs.available: 1%}
imageGCHighThresholdPercent: 100
imageGCLowThresholdPercent: 99
