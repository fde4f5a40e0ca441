apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection: {kubeconfig: "{{.Cluster.PKI "system:kube-proxy.kubeconfig"}}"}
mode: iptables
clusterCIDR: "{{.Cluster.AllPods}}"
hostnameOverride: {{.Name}}
oomScoreAdj: 0
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
