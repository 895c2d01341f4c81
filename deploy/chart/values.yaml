# docs/operations/kubernetes.md of Roster explains how to run this chart.

# The number of nodes: 1, 3, 5 or 7. Change it with `helm upgrade`, never with `kubectl scale`.
replicas: 3

image:
  # Where you have pushed the image that deploy/package makes.
  repository: localhost/roster
  # Empty: the chart's appVersion. You can append @sha256:... to a tag.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Empty: the name of the StatefulSet. Only a restore changes it.
clusterId: ""
# The DNS domain of this Kubernetes.
clusterDomain: cluster.local

# The chart needs users (security.usersSecret), unless this is true. Without users, every pod that
# reaches the nodes can read and delete all data.
insecure: false

# Name the first two, and every port has TLS, logins and rules.
security:
  # An existing secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. The certificate
  # names NAME.NAMESPACE.svc.DOMAIN and *.NAME-nodes.NAMESPACE.svc.DOMAIN. Renewing it restarts no pod.
  tlsSecret: ""
  # An existing secret whose key `users` has the first users, in lines of NAME:PASSWORD.
  usersSecret: ""
  # With users: ACLs say what each may do. With false, each of them may do everything.
  authorizer: true
  superUsers: ["User:admin"]
  # The chart's jobs, and rosterctl in the pods, log in as the super user roster-chart, by a token. If
  # you name no secret, the chart makes one. Yours needs the keys `token`, and `tokens` with the line
  # "SHA256-OF-THE-TOKEN roster-chart".
  tokenSecret: ""
  # The nodes also show the certificate to each other, for which it needs the usage "client auth".
  peerCertificates: false

# The nodes prove to each other with this secret that they belong together, and encrypt their
# connections with it. If you name none, the chart makes one and keeps it over upgrades.
# With `helm template` it cannot keep it, so name one.
peerSecret:
  existingSecret: ""
  key: peer.secret

# With bootstrapServers, the nodes are a gateway in front of that Kafka (gateway.md of Roster).
# Its other keys, such as gateway.security.protocol, go under `config`.
gateway:
  # Some of Kafka's brokers, as HOST:PORT.
  bootstrapServers: []
  # Clients reach Kafka's brokers through these ports of the pods. Each broker needs one.
  firstPort: 19200
  ports: 100

# Names of other existing secrets. Each is mounted at /etc/roster/secrets/NAME.
extraSecrets: []

# Keys of rosterd, such as `log.level: debug`. A change restarts the nodes one by one.
config: {}
# Flags of rosterd, which win over all else. $(POD_NAME) and $(ROSTER_NODE_ID) are replaced.
extraArgs: []

# Kubernetes does not let an upgrade change these.
storage:
  size: 10Gi
  # Empty: the default class. Each commit waits for this disk.
  className: ""

# Scheduled backups. Set backup.interval.ms and backup.keep under `config`.
backup:
  enabled: false
  # A claim that all nodes can write to. Backups need one: on a node's own volume they would be lost
  # together with its data.
  existingClaim: ""

# A node needs four times its state_bytes of memory. Set no limit for the processor: a node that is
# throttled loses its leadership.
resources:
  requests:
    cpu: 250m
    memory: 512Mi

# What the scheduler does if it cannot spread the nodes evenly: DoNotSchedule or ScheduleAnyway.
# DoNotSchedule needs three machines, or three values of the label topology.kubernetes.io/zone.
spread:
  machines: DoNotSchedule
  zones: ScheduleAnyway
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# How long a deleted pod goes on serving. Meanwhile clients learn the new address of the pod that was
# replaced before it, so this should not be shorter than the time for which they cache names.
stopDelaySeconds: 30

# The one revision of the release that may be applied although only some pods are ready.
forceRevision: 0

# Set the three ids to null where the platform assigns them.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# With this policy only the pods of this release reach the nodes, and those that the two lists
# select. Their items are those of a NetworkPolicy's `from`.
networkPolicy:
  enabled: false
  clients: []
  # Operators, and Prometheus.
  admins: []

monitoring:
  # These two need the Prometheus operator.
  podMonitor: false
  rules: false
  # The URL of your copy of the runbook. Each alert links to its section.
  runbookUrl: docs/operations/runbook.md
  # With security.usersSecret: an existing secret with the `username` and `password` of a user who
  # has the role monitor. Prometheus logs in with it.
  userSecret: ""
  # A ConfigMap with the label grafana_dashboard.
  dashboard: false
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}
