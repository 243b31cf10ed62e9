# docs/install/kubernetes.md has examples. A key that is not listed here is refused.

# Replaces the name of the release in the names of all objects. It cannot change later.
fullnameOverride: ""

image:
  repository: highwater
  tag: ""  # by default the chart's appVersion
  digest: ""  # sha256:...
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

# By default derived from the namespace and the name of the release. Set it if two Kubernetes clusters would get the same id, or if you
# restore the volumes elsewhere. It cannot change later.
clusterId: ""
clusterDomain: cluster.local

# Keys of server.properties, for all nodes. The image's KAFKA_* variables do not apply. Put numbers from 2^53 in quotes.
config: {}

# brokers, controllers and each service also take resources, nodeSelector, tolerations, affinity, topologySpreadConstraints,
# priorityClassName, podLabels, podAnnotations, env, volumes and volumeMounts, in the form of the Kubernetes API. They also take
#   probes: {readiness: {}, liveness: {}, startup: {}}, with a probe's times and thresholds
#   serviceAccount: as below, for an account of their own
brokers:
  replicas: 3
  storage: {size: 20Gi, className: ""}
  resources:
    requests: {cpu: 500m, memory: 1Gi}
  # Gives clients time to find a restarted pod's new address before the next pod stops.
  minReadySeconds: 30

# Neither `separate` nor `replicas` can change later.
controllers:
  # false: the first brokers are also the controllers, and the keys below `added` do not apply.
  # true: the controllers have a StatefulSet of their own, and the ids from 1000. A broker's id is always the number of its pod.
  separate: false
  replicas: 3
  # Controllers that join a running cluster. The number can only increase.
  added: 0
  storage: {size: 5Gi, className: ""}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  minReadySeconds: 30

# The default service account of all components.
serviceAccount:
  create: true
  name: ""
  annotations: {}

# Sets broker.rack to this label of the pod's Kubernetes node; on a node without it, a broker does not start.
# Creates a ClusterRole that may read nodes.
racks:
  enabled: false
  label: topology.kubernetes.io/zone

# A listener for clients outside Kubernetes, with one Service for each broker, and RELEASE-external for bootstrapping.
external:
  enabled: false
  type: LoadBalancer  # or NodePort
  # What a broker advertises; {id} stands for its id. By default the address of its load balancer or Kubernetes node.
  host: ""
  # With NodePort, the port for bootstrapping. Broker N has this port + 1 + N.
  firstNodePort: 30090
  # Annotations of the Services. In a value, {id} stands for the broker's id or for "bootstrap".
  annotations: {}
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""  # Local keeps the clients' addresses
  # A Secret with tls.crt and tls.key, such as one of a public CA. By default the listener uses tls.secretName.
  tlsSecretName: ""
  # Without SASL, anyone who can reach the listener has full access.
  allowAnonymous: false

tls:
  # A Secret with tls.crt, tls.key and ca.crt. It turns on TLS for all Kafka listeners and all services. A renewed Secret applies
  # without a restart, except that services read the CA for their outgoing connections only at their start.
  secretName: ""
  # All Kafka listeners require a client certificate. Nodes, Jobs and services present that of secretName.
  clientAuth: false
  # A Secret with ca.crt, for clients whose certificates come from another CA. That CA must not issue adminSubject.
  clientCaSecretName: ""
  # Without SASL: the subject of the certificate of secretName, such as CN=kafka. It becomes the super user, and others need ACLs.
  adminSubject: ""

sasl:
  # A Secret whose keys are user names and whose values are passwords. It turns on SASL for all Kafka listeners, and logins for
  # the services. These users log in with PLAIN, and nodes read them at their start. Users that you add later use SCRAM-SHA-512.
  secretName: ""
  # The super user, as whom nodes and services log in.
  adminUser: admin
  # Other users may do only what ACLs allow.
  acls: true

# The services find the cluster and each other. Each has a Service such as RELEASE-registry, on its usual port.
# `config` has the keys of the service's properties file. A service also takes
#   ingress: {host, className, annotations, tlsSecretName, allowAnonymous, and for the console path}
# With `tls`, the ingress controller must use HTTPS to the pods. For several replicas of the console, annotate it for sticky sessions.
services:
  registry: {enabled: false, replicas: 1, config: {}}
  rest: {enabled: false, replicas: 1, config: {}}
  connect: {enabled: false, replicas: 1, config: {}}
  sql: {enabled: false, replicas: 1, config: {}}
  console: {enabled: false, replicas: 1, config: {}}

# Apache's Connect workers beside services.connect, for Java plugins. They also take the pod keys listed above `brokers`, except probes.
apacheConnect:
  enabled: false
  replicas: 1
  image: apache/kafka:4.3.1  # or one that is built on it, with plugins in /opt/kafka/plugins
  config: {}

# The desired state, which `highwater apply` applies after each installation, upgrade and rollback.
apply:
  objects: {}  # the content of its file
  secretName: ""  # a Secret whose keys supply ${secret:KEY}
  prune: []  # the kinds to delete if `objects` lacks them; in a dependency, not topics
  # With --wait, Helm runs a hook only when all pods are ready. If a parent chart's pods wait for these objects, set this to false:
  # an ordinary Job then applies them whenever they change, and Helm reports its failure only with --wait-for-jobs.
  useHook: true

# Admits only the release's own pods, the external listener, and these lists of NetworkPolicy peers.
networkPolicy:
  enabled: false
  clients: [{podSelector: {}}]  # by default the namespace, and [] for none; add the ingress controller
  monitoring: []  # Prometheus

# Evictions take one broker, one controller and one pod of each service at a time.
disruptionBudget:
  enabled: true

# The Jobs that run before and after each upgrade. They also take the pod keys listed above `brokers`.
hooks:
  # Bytes per second that a broker copies during a drain, or when topics get more replicas.
  drainThrottle: 52428800
  # How long a Job waits for brokers to catch up, to start or to stop. A drain has no limit.
  waitSeconds: 120

# For the Prometheus Operator.
monitoring:
  # With SASL, a service is scraped only if its config sets highwater.metrics.allow.anonymous.
  podMonitor: false
  alerts: false
  labels: {}  # labels by which Prometheus selects the monitors and the rules
  # A Secret with the key `token`. With TLS or SASL, a node's /metrics requires it.
  tokenSecretName: ""

# Set the ids to null where the platform assigns them.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
