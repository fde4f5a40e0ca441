# Three members of PD, three stores, TiDB, Prometheus and Grafana on one machine.  How to use it: docs/deploy/compose.md.
name: tikv

x-server: &server
  restart: unless-stopped
  security_opt: [no-new-privileges:true]
  cap_drop: [ALL]
  stop_grace_period: 30s

x-pd: &pd
  <<: *server
  image: ${REGISTRY:-localhost}/pd-server:${VERSION:-0.3.0}
  configs: [{source: pd, target: /etc/pd.toml}]

x-store: &store
  <<: *server
  image: ${REGISTRY:-localhost}/tikv-server:${VERSION:-0.3.0}
  configs: [{source: tikv, target: /etc/tikv.toml}]

services:
  # One service builds each image; several builds of one tag would collide.
  pd-1:
    <<: *pd
    build: {context: .., target: pd-server, args: &build-args [BASE_IMAGE, "BUILD=${BUILD:-release}", JOBS, ROCKSDB_ARCHIVE]}
    command: [--config=/etc/pd.toml, --name=pd-1, --advertise-client-urls=http://pd-1:2379, --advertise-peer-urls=http://pd-1:2380]
    volumes: [pd-1:/data]
    ports: [127.0.0.1:2379:2379]
  pd-2:
    <<: *pd
    command: [--config=/etc/pd.toml, --name=pd-2, --advertise-client-urls=http://pd-2:2379, --advertise-peer-urls=http://pd-2:2380]
    volumes: [pd-2:/data]
  pd-3:
    <<: *pd
    command: [--config=/etc/pd.toml, --name=pd-3, --advertise-client-urls=http://pd-3:2379, --advertise-peer-urls=http://pd-3:2380]
    volumes: [pd-3:/data]

  tikv-1:
    <<: *store
    build: {context: .., target: tikv-server, args: *build-args}
    command: [--config=/etc/tikv.toml, --advertise-addr=tikv-1:20160, --advertise-status-addr=tikv-1:20180]
    volumes: [tikv-1:/data]
  tikv-2:
    <<: *store
    command: [--config=/etc/tikv.toml, --advertise-addr=tikv-2:20160, --advertise-status-addr=tikv-2:20180]
    volumes: [tikv-2:/data]
  tikv-3:
    <<: *store
    command: [--config=/etc/tikv.toml, --advertise-addr=tikv-3:20160, --advertise-status-addr=tikv-3:20180]
    volumes: [tikv-3:/data]

  # mysql -h 127.0.0.1 -P 4000 -u root
  tidb:
    <<: *server
    image: pingcap/tidb:${TIDB_VERSION:-v8.5.3}
    command: [--store=tikv, "--path=pd-1:2379,pd-2:2379,pd-3:2379", --advertise-address=tidb]
    depends_on: [tikv-1, tikv-2, tikv-3]
    ports: [127.0.0.1:4000:4000]

  # docker compose run --rm ctl cluster
  ctl:
    image: ${REGISTRY:-localhost}/tikv-ctl:${VERSION:-0.3.0}
    build: {context: .., target: tikv-ctl, args: *build-args}
    entrypoint: [/usr/bin/tikv-ctl, "--pd=pd-1:2379,pd-2:2379,pd-3:2379"]
    profiles: [tools]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    configs: [{source: prometheus, target: /etc/prometheus/prometheus.yml}]
    volumes: [../charts/tikv-operator/files/alerts:/etc/prometheus/alerts:ro, prometheus:/prometheus]
    ports: [127.0.0.1:9090:9090]

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /dashboards/overview.json
    configs:
      - {source: grafana-source, target: /etc/grafana/provisioning/datasources/prometheus.yaml}
      - {source: grafana-dashboards, target: /etc/grafana/provisioning/dashboards/tikv.yaml}
    volumes: [../charts/tikv-operator/files/dashboards:/dashboards:ro, grafana:/var/lib/grafana]
    ports: [127.0.0.1:3000:3000]

volumes: {pd-1: , pd-2: , pd-3: , tikv-1: , tikv-2: , tikv-3: , prometheus: , grafana: }

configs:
  pd:
    content: |
      client-urls = "http://0.0.0.0:2379"
      peer-urls = "http://0.0.0.0:2380"
      data-dir = "/data"
      initial-cluster = "pd-1=http://pd-1:2380,pd-2=http://pd-2:2380,pd-3=http://pd-3:2380"
  tikv:
    content: |
      memory-usage-limit = "1GiB"  # All stores share the machine.
      [server]
      addr = "0.0.0.0:20160"
      status-addr = "0.0.0.0:20180"
      [storage]
      data-dir = "/data"
      [pd]
      endpoints = ["pd-1:2379", "pd-2:2379", "pd-3:2379"]
  prometheus:
    content: |
      global: {scrape_interval: 15s, evaluation_interval: 15s}
      rule_files: [/etc/prometheus/alerts/*.yaml]
      scrape_configs:
        - job_name: pd
          static_configs: [{targets: ["pd-1:2379", "pd-2:2379", "pd-3:2379"], labels: {tidb_cluster: compose}}]
        - job_name: tikv
          static_configs: [{targets: ["tikv-1:20180", "tikv-2:20180", "tikv-3:20180"], labels: {tidb_cluster: compose}}]
        - job_name: tidb
          static_configs: [{targets: ["tidb:10080"], labels: {tidb_cluster: compose}}]
  grafana-source:
    content: |
      apiVersion: 1
      datasources: [{name: Prometheus, type: prometheus, url: "http://prometheus:9090", isDefault: true}]
  grafana-dashboards:
    content: |
      apiVersion: 1
      providers: [{name: TiKV, folder: TiKV, options: {path: /dashboards}}]
