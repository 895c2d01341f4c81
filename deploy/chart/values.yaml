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

# Defaults that a parent chart shares with its subcharts. This chart's own values win.
global:
  # Replaces the registry of the default image.repository, and precedes one that names no registry.
  imageRegistry: ""
  # Each is a name, or {name: NAME}.
  imagePullSecrets: []
  # Only for a new release: an installed one keeps its class. "-" asks for volumes without a class.
  storageClass: ""

# Empty: the name of the StatefulSet. Only a restore changes it.
clusterId: ""
# The DNS domain of this Kubernetes.
clusterDomain: cluster.local
# Further DNS names of the nodes, such as a load balancer's, for the certificate and the Host check.
extraHosts: []

# Disables logins, and TLS unless you supply a certificate. Anyone who reaches the nodes can then
# read and delete all data.
insecure: false

# Every port has TLS, logins and ACLs. The chart generates each secret that you do not name, and
# keeps it over upgrades. With `helm template` or Argo CD it cannot, so you must name them.
security:
  # An existing secret with tls.crt, tls.key and ca.crt. Empty: a certificate of the chart's own CA.
  tlsSecret: ""
  # Has cert-manager issue the certificate, for example {kind: ClusterIssuer, name: internal}.
  issuerRef: {}
  # Existing namespaces that get the chart's own CA as the ConfigMap NAME-ca, besides the release's.
  caNamespaces: []
  # An existing secret whose key `users` has the first users, in lines of NAME:PASSWORD.
  # Empty: the user admin, with a random password.
  usersSecret: ""
  # Pods log in with a projected token, as the user system:serviceaccount:NAMESPACE:NAME.
  serviceAccountLogin:
    enabled: true
    # Use one that nothing else accepts, and never the API server's.
    audience: roster
    # How long a key that the API server has withdrawn stays valid. New keys are fetched on demand.
    keyRefreshSeconds: 300
  # ACLs say what each user may do. With false, each of them may do everything.
  authorizer: true
  superUsers: ["User:admin"]
  # The chart's jobs, and rosterctl in the pods, log in as the super user roster-chart, by a token. If
  # you name no secret, the chart makes one. Yours needs the keys `token`, and `tokens` with the line
  # "SHA256-OF-THE-TOKEN roster-chart".
  tokenSecret: ""
  # The nodes also show the certificate to each other, for which it needs the usage "client auth".
  peerCertificates: false

# The nodes prove to each other with this secret that they belong together, and encrypt their
# connections with it. If you name none, the chart generates one.
peerSecret:
  existingSecret: ""
  key: peer.secret

# Takes the sections of `rosterctl apply`: topics, groups, acls and quotas. A job applies them after
# each install, upgrade and rollback. Like all manifests, this is experimental, and may change in
# any release.
provisioning:
  # Also removes the undeclared settings, ACLs and quotas of the groups and users that are named.
  prune: false

# The Service NAME. The headless Service NAME-nodes always exists.
service:
  # NodePort and LoadBalancer expose the admin API, and are not allowed with `insecure`.
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []

# Exposes the web UI and the admin API. Not allowed with `insecure`.
ingress:
  enabled: false
  host: ""
  className: ""
  # The certificate for `host`. Empty: the controller's default.
  tlsSecret: ""
  # The controller must connect to the nodes with HTTPS.
  annotations:
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS

# The ServiceAccount of the chart's pods. It needs no role.
serviceAccount:
  create: true
  # Empty: the name of the StatefulSet, or `default` without `create`.
  name: ""
  annotations: {}

# With bootstrapServers, the nodes are a gateway in front of that Kafka (gateway.md of Roster).
# Its other keys, such as gateway.security.protocol, go under `config`, and passwords under
# `secretConfig`.
gateway:
  # Some of Kafka's brokers, as HOST:PORT.
  bootstrapServers: []
  # Clients reach Kafka's brokers through these ports of the pods. Each broker needs one.
  firstPort: 19200
  ports: 100
  # Adds a Service for these ports, and advertises it as gateway.shared.host. A broker's address then
  # stays the same when a pod is lost. For a load balancer of your own, set that key under `config`
  # instead, and add the host to `extraHosts`.
  service: false

# Keys of rosterd, such as `log.format: json`. A change restarts the nodes one by one.
config: {}
# Keys of rosterd whose values come from existing secrets. The chart rejects a password or a private
# key in config, in extraArgs, and as a plain value in extraEnv. For example:
#   gateway.sasl.password: {name: kafka-login, key: password}
secretConfig: {}
# Flags of rosterd, which win over all else. $(POD_NAME) and $(ROSTER_NODE_ID) are replaced.
extraArgs: []
# Added to the nodes' env, envFrom, volumes and volumeMounts.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# Kubernetes does not let an upgrade change these.
storage:
  size: 10Gi
  # Empty: global.storageClass, or the default class. Each commit waits for this disk.
  className: ""

# Scheduled backups, to one of two destinations. Set backup.interval.ms under `config`.
backup:
  s3:
    # s3://BUCKET or s3://BUCKET/PREFIX. Expire old backups with the bucket's lifecycle rule.
    url: ""
    # The URL of an S3-compatible store. Empty: the secret's AWS_ENDPOINT_URL, or AWS.
    endpoint: ""
    # Empty: the secret's AWS_REGION, or us-east-1.
    region: ""
    # A secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    existingSecret: ""
  # A ReadWriteMany claim.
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
# The pod's label or annotation that becomes broker.rack. Kubernetes sets this one from 1.35 on, and
# 1.34 does with the API server's feature gate PodTopologyLabelsAdmission. Otherwise, or if the racks
# are not zone names, have a mutating webhook on pods/binding copy the machine's label to an
# annotation, and use metadata.annotations['NAME']. That way is untested.
rackFieldPath: metadata.labels['topology.kubernetes.io/zone']
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# How long a deleted pod goes on serving. Meanwhile clients learn the new address of the pod that was
# replaced before it, so this should not be shorter than the time for which they cache names.
stopDelaySeconds: 30

# The one revision of the release that may be applied although only some pods are ready, or although
# it reverts the clusterId of a restore.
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
  # Operators, Prometheus and the ingress controller.
  admins: []

monitoring:
  # These two need the Prometheus operator.
  podMonitor: false
  rules: false
  # The URL of your copy of the runbook. Each alert links to its section.
  runbookUrl: docs/operations/runbook.md
  # Unless `insecure`: an existing secret with the `username` and `password` of a user who
  # has the role monitor. Prometheus logs in with it.
  userSecret: ""
  # A ConfigMap with the label grafana_dashboard.
  dashboard: false
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}
