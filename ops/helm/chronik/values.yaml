# The number of Chronik pods: 1, or 3 to 64. Raising it restarts no pod. Before you lower it, remove the nodes (docs/operations/kubernetes.md).
nodes: 3
# The number of pods that founded the cluster, which never changes. 0: the chart looks it up, or derives it from `nodes` for a new cluster.
# Argo CD and `helm template` can't look it up: set it before you change `nodes`.
founders: 0
# Whether the founders may found a new cluster on empty volumes: allowed or never. auto: never from the first upgrade that finds a ready pod.
# Argo CD and `helm template` can't look that up: set never once the cluster has formed.
founding: auto
# The number of nodes in each pod, each of which uses one core. Give `resources` a core and at least 1Gi for each. It can't be lowered.
shards: 1

# secured: TLS everywhere, SASL authentication and ACLs (docs/operations/security.md).
# open: anyone who can reach a port of the cluster can read, write and delete everything.
access: secured

image:
  repository: chronik
  # Empty: the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The persistent volume of each node. The claims are kept when the release is uninstalled.
storage:
  size: 20Gi
  # Empty: the default storage class.
  className: ""

# Any config of docs/reference/configuration.md, by its name: log.retention.hours: 24
# Pass secret configs from a Secret, as variables in `env`.
config: {}

# There is no CPU limit, because the other nodes would take a throttled node for dead.
# With chronik.sql.enable, add 2Gi of memory and use an image that was built with SQL=true (docs/reference/sql.md).
resources:
  requests:
    cpu: "1"
    memory: 2Gi
  limits:
    memory: 2Gi

# Who creates the Secret RELEASE-secrets, which holds the cluster secret and the administrator's credentials.
# helm: this chart, at installation; it is never changed afterwards.
# existing: it exists already, as Argo CD requires. `helm template` with secrets=helm prints the command that creates it.
secrets: helm

# TLS certificates, for access: secured. The nodes load renewed certificates without a restart.
certificates:
  # helm: this chart creates them, and renews them at each upgrade. They are valid for two years.
  # cert-manager: from the issuer below.
  # secret: from the Secret below, with tls.crt, tls.key and ca.crt.
  from: helm
  issuer:
    # Empty: a self-signed CA for this cluster.
    name: ""
    kind: Issuer
    # The API group of an external issuer, such as awspca.cert-manager.io. Empty: cert-manager's own.
    group: ""
  secret: ""
  # More host names and IP addresses for the certificate. With node ports, list those of the machines.
  names: []

# How clients outside Kubernetes reach each node.
outside:
  # none, LoadBalancer or NodePort.
  type: none
  # The host name or IP address that each node advertises, in order. For load balancers, install first and then look up their addresses.
  # For node ports one entry is enough; without any, each node advertises the address of its machine.
  hosts: []
  # Creates this many load balancers if it exceeds `nodes`, so that you know the addresses of new nodes before you add them.
  loadBalancers: 0
  # The port of the load balancers. Further shards get the following ports.
  port: 9094
  # The node port of node 0, which must end in 0. The other nodes get the following ports.
  nodePort: 31090
  # The source ranges that the load balancers admit, such as 203.0.113.0/24. Empty: all.
  sources: []
  # Local preserves the client's IP address for ACLs, connection limits and the audit log. Empty: Cluster.
  externalTrafficPolicy: ""
  annotations: {}

# Whether the nodes must be spread over machines (one node on each) and evenly over zones. preferred: only where there are enough.
spread:
  machines: required
  zones: preferred
  # With zones: required, the nodes must span at least this many zones (or as many as there are nodes).
  minZones: 3
# The zone of each node, in order, for rack-aware replica placement. From Kubernetes 1.35 on, the nodes find their zones themselves.
racks: []

# A Secret whose key `credentials` is an AWS credentials file for the object store. For IAM roles, see docs/operations/object-stores.md.
# With chronik.azure.account.name and no workload identity, it holds an account key or a SAS token instead.
objectStoreSecret: ""

# The ids of data directories that are lost for good, as the nodes print them (docs/operations/kubernetes.md). Changing it restarts no node.
lostDirectories: []

# A cluster file is also a values file: the chart takes its topics, users, acls, quotas, groups, schemas, cluster and registry (docs/guides/cluster-file.md).
# If there are any, a job runs `chronik apply --execute` after each installation and upgrade.
apply:
  enabled: true
  # A Secret with the passwords. Each key serves as a passwordEnv and as a passwordFile.
  secret: ""
  # The text of schema files by their paths, as from --set-file. Those that end in .yaml or .yml are further cluster files.
  files: {}
  # The scopes in which to delete what the files do not name, such as acls or "topics:billing.*".
  prune: []
  # Consents, such as topic-deletion or shorter-retention. Give them for one upgrade only.
  allow: []
  # Empty: 100m of CPU and 512Mi of memory.
  resources: {}

# Backup of the whole cluster (docs/operations/backup.md).
backup:
  # backup: a pod backs up continuously. restore: a job restores into this cluster. none: neither.
  run: none
  # s3://bucket/prefix or azure://container/prefix, reached with the configs of that store. Empty: chronik.object.store.
  store: ""
  # Each cluster needs its own name in a store, including a cluster that was restored.
  name: cluster
  # A Secret whose key `key` encrypts the users' credentials in the backup. Required if the cluster has SCRAM users.
  keySecret: ""
  # The number of complete backups to keep.
  keep: 2
  # More options of `chronik backup` or `chronik restore`, such as --expired=keep.
  args: []

# A pod that copies another Kafka or Chronik cluster into this one, at the same offsets (docs/guides/link.md).
link:
  enabled: false
  # The source's bootstrap servers, as host:port,… Empty: bootstrap.servers of source.properties.
  from: ""
  # A Secret whose key `source.properties` has the client properties for the source. All its keys are files in /etc/chronik/link.
  secret: ""
  # The topics to copy and to leave out, with * as a wildcard. Empty: all are copied.
  topics: []
  exclude: []
  # What not to copy: groups, group-configs, queue-configs, acls, revocations, quotas, schemas.
  skip: []
  # The most bytes to copy per second, such as 50MB. Empty: no limit.
  rate: ""
  # The URL of a schema registry to copy. Its credentials belong in source.properties, as basic.auth.user.info.
  registry: ""
  resources:
    requests:
      cpu: 250m
      memory: 1Gi
    limits:
      memory: 1Gi

# Pods that write topics to Apache Iceberg tables (docs/operations/iceberg.md). Set chronik.iceberg.warehouse in `config`.
iceberg:
  enabled: false
  # The number of pods. They share the tables, and each table has one writer at a time.
  writers: 1
  # An image that was built with SQL=true, because the writer needs DuckDB. Empty: the nodes' image, with -sql after its tag.
  image: ""
  resources:
    requests:
      cpu: 500m
      memory: 1Gi
    limits:
      memory: 1Gi

# Pods that send the records of topics to HTTP endpoints (docs/guides/push.md).
push:
  enabled: false
  # A Secret with the key `push.yaml`, and a key for each of its secret files.
  secret: ""
  replicas: 1
  resources:
    requests:
      cpu: 250m
      memory: 512Mi
    limits:
      memory: 512Mi

monitoring:
  # For the Prometheus operator.
  serviceMonitor:
    enabled: false
    labels: {}
    # A Secret with the `username` and `password` of the Chronik user that Prometheus scrapes as (docs/operations/kubernetes.md).
    # Required with access: secured, unless config has http.metrics: all.
    basicAuthSecret: ""
  # The alert rules of ops/prometheus/alerts.yaml.
  rules:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

# Admits only the nodes to the Raft port, and only `clients` to the other ports. `clients` is a NetworkPolicy's `from` list and must
# include Prometheus; if it is empty, everybody is admitted.
networkPolicy:
  enabled: false
  clients: []

# Of the nodes and of the backup, restore, link and Iceberg pods. They never call the Kubernetes API, so no API token is mounted.
serviceAccount:
  # Empty: the chart creates one.
  name: ""
  # For the account that the chart creates, such as eks.amazonaws.com/role-arn for IRSA.
  annotations: {}

podLabels: {}
podAnnotations: {}
# More environment variables, volumes and volume mounts.
env: []
volumes: []
volumeMounts: []
nodeSelector: {}
tolerations: []
# In addition to `spread`.
affinity: {}
priorityClassName: ""

# true: leaves runAsUser, runAsGroup and fsGroup out of podSecurityContext, so that OpenShift assigns them.
openshift: false
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65534
  runAsGroup: 65534
  fsGroup: 65534
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

clusterDomain: cluster.local
# Whether pods have only IPv6 addresses.
ipv6: false
