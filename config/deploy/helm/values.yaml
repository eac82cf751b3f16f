# docs/operating/kubernetes.md has an example of these values.

image:
  # Required. Winnow has no public image, so build config/deploy/Dockerfile and push it to your registry.
  repository: ''
  # Empty takes the chart's appVersion. Quote a tag that looks like a number, such as '1.10', or use --set-string.
  tag: ''
  # Such as [{name: registry-login}].
  pullSecrets: []

replicas: 2

# The sections of winnow.toml (docs/reference/configuration.md), such as `log: {level: debug}`. They go into a
# ConfigMap. Those that the reference marks as secret go into the chart's Secret instead, like `secrets.values`.
settings: {}

# Secret settings, each named SECTION_KEY: catalog_url, continuation_keys, auth_keys, kafka_broker, brokers_main and so
# on. The service reads them from files. A list has one item a line. They override `settings`.
secrets:
  # The name of a Secret of yours, and the keys that the service should take from it.
  existing: ''
  existingKeys: []
  # The chart makes a Secret of these. Helm also keeps them in its record of the release. Quote any that look like numbers.
  values: {}

# TLS on the HTTP port (docs/operating/kubernetes.md). The listener has its own, in `settings.kafka`.
httpTls:
  # The name of a Secret of yours with tls.crt and tls.key, as cert-manager or `kubectl create secret tls` makes it.
  secret: ''
  # If true, callers need a client certificate from a CA in that Secret's ca.crt. Probes need none.
  mutual: false

# The Kafka listener (docs/guides/kafka-listener.md). It is on if `settings.kafka.broker` or the secret kafka_broker is
# set. If that broker has SASL credentials, `settings.kafka.fetch_once: true` makes views share their fetches, and
# `settings.kafka.private_bases` lists the topics that may have private views.
listener:
  port: 9192
  # A port for each broker, by node id, such as {0: 9193, 1: 9194, 2: 9195}. The Service forwards only these.
  brokerPorts: {}
  # In place of brokerPorts, a host name for each broker, such as 'broker-{node}.winnow.example'. All then share one TLS
  # port, so set `settings.kafka.tls_cert` and `tls_key`. With `:PORT` at the end, the Service has that port.
  # The pods still listen on `port`.
  serverNames: ''
  # The host that clients are told to connect to. Empty takes the Service's name in the cluster.
  advertisedHost: ''
  # ClusterIP, LoadBalancer or NodePort.
  serviceType: ClusterIP
  # For a NodePort: the node's port for `port` and each of brokerPorts, such as {9192: 30092, 9193: 30093}. With
  # serverNames, it is the port at the end of that name instead.
  nodePorts: {}
  # Local or Cluster. With Cluster, each node puts its own address on a consumer's connections, and the filters of
  # groups stop working. With Local, only nodes with a pod answer. Empty is Local, but Cluster for a NodePort.
  externalTrafficPolicy: ''
  serviceAnnotations: {}
  # The longest time that a pod takes to move its connections to other pods, after drainSeconds.
  handoverSeconds: 60

# Puts HAProxy before the listener, so that the replicas divide the brokers between them. Without it, every replica
# fetches every record. It makes the replicas a StatefulSet, and hides the consumers' addresses, which the filters of
# groups need. See docs/operating/replicas.md.
haproxy:
  enabled: false
  # Version 2.6 or later.
  image: haproxy:3.2
  replicas: 2
  resources:
    requests: { cpu: 250m, memory: 256Mi }

# A pod starts one worker for each CPU that it requests, rounded up, unless you set `settings.pool.workers`.
# Winnow divides the memory limit among its buffers and caches (docs/operating/sizing.md). Add 256Mi for each further CPU.
# If you remove the limit, set `settings.memory.max`, or a pod plans with half of its node's memory.
resources:
  requests: { cpu: 2, memory: 1Gi }
  limits: { memory: 1Gi }

# How long a pod goes on serving after it is told to stop, so that balancers stop sending it new connections first.
# It then serves for as long again (http.drain_time), to finish its scans and close the connections that callers keep.
drainSeconds: 5

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
  # The `name` and `key` of a Secret that holds an API key with the grant `admin`.
  apiKeySecret: {}
  # Required if the HTTP port has TLS: the endpoint's `tlsConfig`, with `ca`, and for mutual TLS `cert` and `keySecret`.
  # Its `serverName` is the Service's by default, NAME.NAMESPACE.svc.
  tlsConfig: {}

# The replicas' identity, for a cloud's role. Without `create` or `name`, they use the namespace's default account.
# HAProxy always does.
serviceAccount:
  create: false
  # With `create`, empty takes the name of the other objects. Without, this names an account of yours.
  name: ''
  annotations: {}

# The replicas' `env`, such as [{name: AWS_REGION, value: eu-west-1}]. WINNOW_SECTION_KEY gives a setting.
extraEnv: []
# Their `envFrom`, such as [{secretRef: {name: proxy}}]. The chart's checks can't see settings in these.
extraEnvFrom: []

# For certificates, client files, tokens, schemas and stores. Without a volume, only /var/lib/winnow is writable.
extraVolumes: []
extraVolumeMounts: []

podLabels: {}
podAnnotations: {}
# Any user but root will do. On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }
nodeSelector: {}
tolerations: []
