# The manual.  `make lint` builds it in strict mode; `e2e/tidy/lint_docs.py serve` shows it.
site_name: TiKV for Kubernetes
site_dir: build/manual
theme: {name: readthedocs, highlightjs: false}
markdown_extensions: [pymdownx.superfences]  # Code blocks inside lists.

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# runbooks/README.md lists the runbooks.  Stores of 0.1.0 name sql.md in a warning.
not_in_nav: |
  /runbooks/*.md
  /sql.md

nav:
  - Index: README.md
  - Start:
      - Quick start: start/quick-start.md
      - Concepts: start/concepts.md
      - Compatibility: start/compatibility.md
      - Platforms: start/platforms.md
      - Installing: start/installing.md
  - Develop:
      - Clients: develop/clients.md
      - Python: develop/python.md
      - Recipes: develop/recipes.md
      - The C library: develop/c.md
      - Scripts, export and import: develop/scripts.md
      - Transactions: develop/transactions.md
      - Watching keys: develop/watch.md
      - API versions and keyspaces: develop/keyspaces.md
      - Follower reads, stale reads and flashback: develop/replica-reads.md
      - SQL with TiDB: develop/sql.md
      - Change feed protocol: develop/change-feed.md
  - Deploy:
      - Sizing: deploy/sizing.md
      - Installing on Kubernetes: deploy/kubernetes-install.md
      - Production checklist: deploy/production.md
      - Kubernetes environments and TLS: deploy/kubernetes-environments.md
      - Zones on Kubernetes: deploy/kubernetes-zones.md
      - Network policy: deploy/network-policy.md
      - systemd: deploy/systemd.md
      - Ansible: deploy/ansible.md
      - Docker Compose: deploy/compose.md
      - Security: deploy/security.md
      - Encryption at rest: deploy/encryption.md
  - Operate:
      - Configuration: operate/configuration.md
      - Monitoring: operate/monitoring.md
      - Status page: operate/status-page.md
      - Scaling: operate/scaling.md
      - Upgrading: operate/upgrading.md
      - Upgrading from 0.1.0: operate/upgrading-from-0.1.md
      - Restarts and slow stores: operate/availability.md
      - Clusters on Kubernetes: operate/kubernetes.md
      - Nodes, autoscalers and meshes: operate/kubernetes-nodes.md
      - Volumes on Kubernetes: operate/kubernetes-volumes.md
      - Zones and data centers: operate/zones.md
      - Placement rules: operate/placement.md
      - Scheduling: operate/scheduling.md
      - Hot spots: operate/hot-spots.md
      - Overload: operate/overload.md
      - Tenants: operate/tenants.md
      - Tenants on Kubernetes: operate/tenants-kubernetes.md
      - Deleting data and GC: operate/deleting-data.md
      - Compression: operate/disk-space.md
      - Large values: operate/large-values.md
  - Recover:
      - Choosing a procedure: recover/README.md
      - Backup and restore: recover/backup.md
      - Continuous backup: recover/continuous-backup.md
      - A standby cluster: recover/standby.md
      - A standby on Kubernetes: recover/standby-kubernetes.md
      - Buckets and folders: recover/object-storage.md
      - Volumes from copies: recover/volumes.md
      - A lost quorum: recover/lost-quorum.md
      - Most of PD lost: recover/pd-majority.md
      - All of PD lost: recover/lost-pd.md
      - Migrating from TiKV: recover/migration.md
  - Runbooks: runbooks/README.md
  - Reference:
      - Store settings: reference/configuration-store.md
      - PD settings: reference/configuration-pd.md
      - tikv-ctl: reference/tikv-ctl.md
      - kubectl plugin: reference/kubectl-plugin.md
      - Custom resources: reference/custom-resources.md
      - HTTP API: reference/http-api.md
      - Limits: reference/limits.md
      - Performance: reference/performance.md
      - Releases and formats: reference/releases.md
  - Internals:
      - Architecture: internals/architecture.md
      - Testing: internals/testing.md
