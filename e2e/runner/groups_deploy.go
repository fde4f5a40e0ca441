package main

import "slices"

var allPrograms = serversAnd("tikv-operator kubectl-tikv libtikv")

var deploymentGroups = []Group{{
	Name: "monitoring", About: "dashboards, alerts and runbooks with Prometheus; the status page in Chromium", Minutes: 6, ColdMinutes: 3,
	Debian: words("chromium chromium-driver curl etcd-client python3"), Targets: allPrograms, Prepare: []string{"e2e/setup/prometheus"},
	Suites: []Suite{
		{Name: "ours", Packages: "dashboards", Run: ownPanels, Args: bin},
		{Name: "outages", Packages: "dashboards", Run: "TestOutages", Args: bin},
		{Name: "upstream", Packages: "dashboards", Skip: ownPanels + "|TestOutages", Args: bin},
		{Name: "status_page", Packages: "statuspage", Args: bin, Load: Core},
	},
}, {
	Name: "deploy", About: "the packages, Compose and the systemd guide; needs root", Minutes: 4, ColdMinutes: 3,
	Debian: words("deploy/packages.txt curl file iproute2 python3 systemd"), Targets: allPrograms, Prepare: []string{"e2e/setup/prometheus"},
	Suites: []Suite{
		{Name: "bare_root", Packages: "platforms", Run: "TestDebianPackages", Args: bin},
		{Name: "systemd", Command: `systemd/guide.py --bin "$BIN"`},
		{Name: "compose", Packages: "compose", Run: "TestCompose", Args: bin},
		process("packages", "TestPackages"),
	},
}, {
	Name: "compose", About: "the page on Compose, in Podman's containers; needs root, and micromamba for Compose", Minutes: 3, ColdMinutes: 2,
	Debian: words("deploy/packages.txt e2e/dockerfile/packages.txt curl"), Targets: servers, Prepare: []string{"e2e/setup/prometheus"},
	Suites: []Suite{{Name: "compose", Packages: "dockerfile", Run: "TestComposePage", Exec: "./isolated",
		Args: bin + `-compose="$(../setup/conda-program compose docker-compose docker-compose=2)"`}},
}, {
	Name: "ansible", About: "the playbooks, on machines made of namespaces; needs root", Minutes: 12, ColdMinutes: 2,
	Debian: words("deploy/packages.txt curl file iproute2 python3 python3-apt python3-pymysql python3-venv systemd"), Targets: allPrograms, Prepare: []string{"e2e/setup/ansible"},
	Suites: []Suite{{Name: "ansible", Packages: "ansible", Args: bin, Timeout: 2 * defaultTimeout}},
}}

var kubernetesGroups = []Group{
	kubernetes("k8s", "the README's steps, and installing from a registry", 6, "Smoke Push TiDB"),
	kubernetes("k8s-operations", "restarts and scaling under load", 8, "Operations"),
	kubernetes("k8s-owner", "drains, lost disks, the plugin and Helm", 6, "Owner"),
	kubernetes("k8s-troubles", "missing images, quotas and permissions", 7, "Troubles"),
	kubernetes("k8s-slips", "mistakes in a spec", 6, "Slips"),
	kubernetes("k8s-machines", "failing nodes", 5, "Machines"),
	kubernetes("k8s-nodes", "draining every node, with local volumes", 7, "DrainedNodes"),
	kubernetes("k8s-lost-nodes", "deleting every node, with local volumes", 7, "DeletedNodes"),
	kubernetes("k8s-mishaps", "sick neighbours, unused claims and a zone's late node", 8, "Mishaps LateNode"),
	kubernetes("k8s-zones", "placement and a lost zone", 8, "Zones"),
	kubernetes("k8s-volumes", "restored, wiped and deleted volumes", 5, "Volumes"),
	kubernetes("k8s-tls", "the user's certificates, and turning TLS on", 8, "Certificates TurningOnTLS"),
	kubernetes("k8s-issuer", "issued certificates and their renewal", 8, "IssuedCertificates"),
	kubernetes("k8s-tenants", "tenants, their certificates and their deletion", 6, "Tenants"),
	kubernetes("k8s-objects", "deleting and editing what a cluster owns", 6, "OwnedObjects"),
	kubernetes("k8s-secrets", "deleting and editing what a cluster names", 7, "NamedObjects OlderCRDs"),
	kubernetes("k8s-capacity", "full disks, quotas and node selectors", 7, "Capacity Constraints"),
	kubernetes("k8s-places", "external clients, private registries and IPv6", 8, "ManagedCloud OwnMachines"),
	withBucket(kubernetes("k8s-backups", "backups and encryption", 6, "Backups")),
	withBucket(kubernetes("k8s-standby", "a continuous backup, a standby and its promotion", 8, "Standby")),
	kubernetes("k8s-recoveries", "a lost quorum and a lost PD", 7, "Recoveries"),
	fromRelease(kubernetes("k8s-helm3", "the charts' life cycle with Helm 3", 6, "Helm3")),
	withTool("helm4", fromRelease(kubernetes("k8s-helm4", "the charts' life cycle with Helm 4", 6, "Helm4"))),
	withTool("helm4", fromRelease(kubernetes("k8s-gitops", "the charts as dependencies and as rendered manifests", 8,
		"Helm3InOtherTools Helm4InOtherTools"))),
	withBucket(withTool("kube-router", kubernetes("k8s-production", "the production example and its network policy", 5, "Production"))),
	fromRelease(kubernetes("k8s-upgrade", "upgrading from the last release", 7, "FromRelease")),
	fromLegacyRelease(kubernetes("k8s-upgrade-0.1", "upgrading the operator and the charts of the last 0.1.0", 8, "FromRelease Helm3")),
}

// kubernetes is a group of tests of e2e/k8s, each on a test bed of its own.
func kubernetes(name, about string, minutes int, tests string) Group {
	g := Group{Name: name, About: "Kubernetes: " + about, Minutes: minutes, ColdMinutes: 7,
		// Where Kubernetes cannot run, nothing is built for it, and the suites skip.
		Prepare: []string{`! e2e/k8s/possible || { make -s images BUILD="${BUILD:-release}" && e2e/setup/install-packages e2e/k8s/packages.txt && e2e/k8s/components/build; }`}}
	for _, test := range words(tests) {
		g.Suites = append(g.Suites, Suite{Name: test, Packages: "k8s", Run: "^Test" + test + "$", Exec: `PATH="$BIN:$PATH" ./run`,
			Load: Alone, Timeout: 2 * defaultTimeout})
	}
	return g
}

func fromRelease(g Group) Group {
	g.Prepare = slices.Concat(g.Prepare, []string{"e2e/setup/release last"})
	for i := range g.Suites {
		g.Suites[i].Args = `-released-bin="$(../setup/release last)"`
	}
	return g
}

func fromLegacyRelease(g Group) Group {
	g.Prepare = slices.Concat(g.Prepare, []string{"e2e/setup/release f95588e"})
	for i := range g.Suites {
		g.Suites[i].Args = `-released-bin="$(../setup/release f95588e)" -released-commit=f95588e`
	}
	return g
}

// withBucket installs the S3 server beforehand, since the test bed cannot download it.  Without an installer, the tests skip.
func withBucket(g Group) Group {
	g.Prepare = slices.Concat(g.Prepare, []string{"! e2e/k8s/possible || e2e/setup/s3-server minio || [ $? = 3 ]"})
	return g
}

// withTool gives a Kubernetes group a program of e2e/k8s/components/tool.
func withTool(name string, g Group) Group {
	g.Prepare = slices.Concat(g.Prepare, []string{"! e2e/k8s/possible || e2e/k8s/components/tool " + name})
	for i := range g.Suites {
		g.Suites[i].Exec = "K8S_TOOLS=" + name + " " + g.Suites[i].Exec
	}
	return g
}
