package main

var allPrograms = serversAnd("tikv-operator kubectl-tikv")

var deploymentGroups = []Group{{
	Name: "monitoring", About: "dashboards, alerts and runbooks with Prometheus; the status page in Chromium", Minutes: 3, ColdMinutes: 3,
	Paths:  words("deploy/alerts/ deploy/grafana/ docs/runbooks/ lib/metrics/ pd/dashboard/"),
	Debian: words("chromium chromium-driver curl etcd-client python3"), Targets: allPrograms, Prepare: []string{"e2e/setup/prometheus"},
	Suites: []Suite{
		{Name: "ours", Packages: "dashboards", Run: ownPanels, Args: bin},
		{Name: "upstream", Packages: "dashboards", Skip: ownPanels, Args: bin},
		{Name: "status_page", Packages: "statuspage", Args: bin, Load: Core},
	},
}, {
	Name: "deploy", About: "the packages, Compose and the systemd guide; needs root", Minutes: 3, ColdMinutes: 3,
	Paths:  words("deploy/ cmake/ deps.txt Dockerfile e2e/systemd/ docs/installing.md docs/systemd.md docs/compose.md"),
	Debian: words("curl file iproute2 python3 systemd"), Targets: allPrograms, Prepare: []string{"e2e/setup/prometheus"},
	Suites: []Suite{
		{Name: "bare_root", Packages: "platforms", Run: "TestDebianPackages", Args: bin},
		{Name: "systemd", Command: `systemd/guide.py --bin "$BIN"`},
		{Name: "compose", Packages: "compose", Run: "TestCompose", Args: bin},
		process("packages", "TestPackages"),
	},
}, {
	Name: "ansible", About: "the playbooks, on machines made of namespaces; needs root", Minutes: 10, ColdMinutes: 2,
	Paths:  words("deploy/ansible/ deploy/systemd/ docs/ansible.md"),
	Debian: words("file iproute2 python3 python3-venv systemd"), Targets: allPrograms, Prepare: []string{"e2e/setup/ansible"},
	Suites: []Suite{{Name: "ansible", Packages: "ansible", Args: bin, Timeout: 2 * defaultTimeout}},
}}
