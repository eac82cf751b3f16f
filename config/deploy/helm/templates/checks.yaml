{{- /* Refuses values that can't work, before they reach a cluster. It renders nothing. */}}
{{- $settings := include "winnow.settings" . | fromJson }}
{{- $secrets := include "winnow.secretNames" . | fromJsonArray }}
{{- $given := include "winnow.given" . | fromJsonArray }}
{{- $account := .Values.serviceAccount | default dict }}

{{- /* YAML has already changed a number: 1.10 is 1.1, and 0123 is 83. Only --set keeps whole numbers as they were. */}}
{{- $texts := dict "image.tag" .Values.image.tag }}
{{- range $section, $map := dict
  "secrets.values" .Values.secrets.values
  "listener.serviceAnnotations" .Values.listener.serviceAnnotations
  "serviceMonitor.labels" .Values.serviceMonitor.labels
  "serviceMonitor.apiKeySecret" .Values.serviceMonitor.apiKeySecret
  "podAnnotations" .Values.podAnnotations
  "podLabels" .Values.podLabels
  "serviceAccount.annotations" $account.annotations
  "nodeSelector" .Values.nodeSelector
}}
  {{- range $key, $value := $map }}{{ $_ := set $texts (printf "%s.%s" $section $key) $value }}{{ end }}
{{- end }}
{{- range .Values.extraEnv }}{{ $_ := set $texts (print "extraEnv." .name) .value }}{{ end }}
{{- range $name, $value := $texts }}
  {{- range ternary $value (list $value) (kindIs "slice" $value) }}
    {{- $isExact := and (kindIs "int64" .) (regexMatch "^(image|secrets)\\." $name) }}
    {{- if not (or (kindIs "string" .) (kindIs "invalid" .) $isExact) }}
      {{- fail (printf "%s must be text. Put it in quotes, or give it with --set-string." $name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if not .Values.image.repository }}
  {{- fail "Set image.repository. Winnow has no public image, so build config/deploy/Dockerfile and push it." }}
{{- end }}
{{- if regexMatch ":[^/]*$" .Values.image.repository }}
  {{- fail "Move the tag from image.repository to image.tag." }}
{{- end }}
{{- if regexMatch "^[^:]*:[0-9]+$|://" .Values.listener.advertisedHost }}
  {{- fail "Give listener.advertisedHost as a name alone. Its ports are listener.port and listener.brokerPorts, or the one in listener.serverNames." }}
{{- end }}

{{- if and $account.annotations (not $account.create) }}
  {{- fail "Set serviceAccount.create. The chart annotates only an account that it creates." }}
{{- end }}
{{- range $label, $_ := include "winnow.labels" . | fromYaml }}
  {{- if hasKey ($.Values.podLabels | default dict) $label }}
    {{- fail (printf "Remove %s from podLabels. The chart sets it." $label) }}
  {{- end }}
{{- end }}

{{- if ne (empty .Values.secrets.existing) (empty .Values.secrets.existingKeys) }}
  {{- fail "Set secrets.existing and secrets.existingKeys together: the Secret's name, and the keys to take from it." }}
{{- end }}
{{- range $secrets }}
  {{- if not (regexMatch "^[a-z]+_[a-z0-9_]+$" .) }}
    {{- fail (printf "The secret %q must be named SECTION_KEY, such as catalog_url." .) }}
  {{- end }}
{{- end }}
{{- if ne (len $secrets) (len (uniq $secrets)) }}
  {{- fail "A name is in both secrets.existingKeys and secrets.values. Remove one of them." }}
{{- end }}

{{- $instead := dict
  "http.drain_time" "Set drainSeconds."
  "kafka.listen" "Set listener.port."
  "kafka.ports" "Set listener.brokerPorts."
  "kafka.server_names" "Set listener.serverNames."
  "kafka.advertised_host" "Set listener.advertisedHost."
  "kafka.advertised_ports" "Set listener.nodePorts."
  "kafka.handover_time" "Set listener.handoverSeconds."
  "kafka.behind_balancer" "The chart sets it. To stop without a handover, set listener.handoverSeconds to 0."
}}
{{- range $name, $advice := $instead }}
  {{- $parts := splitList "." $name }}
  {{- if dig (first $parts) (last $parts) "" $settings }}
    {{- fail (printf "Remove settings.%s. %s" $name $advice) }}
  {{- end }}
{{- end }}
{{- range .Values.extraEnv }}
  {{- if regexMatch "^WINNOW_(CONFIG|CATALOG_FILE|HTTP_(HOST|PORT|DRAIN_TIME)|KAFKA_(LISTEN|PORTS|SERVER_NAMES|ADVERTISED_HOST|HANDOVER_TIME))$" .name }}
    {{- fail (printf "Remove %s from extraEnv, and use settings or listener. The chart's objects depend on it." .name) }}
  {{- else if and (hasPrefix "WINNOW_" .name) (has (trimPrefix "WINNOW_" .name | trimSuffix "_FILE" | lower) $secrets) }}
    {{- fail (printf "%s in extraEnv is also given in secrets or settings. Remove one of them." .name) }}
  {{- end }}
{{- end }}
{{- if not (has (include "winnow.http" . | fromJson).host (list "::" "0.0.0.0")) }}
  {{- fail "Remove settings.http.host, or set it to 0.0.0.0 for IPv4 alone. Probes and Services must reach the pod." }}
{{- end }}
{{- with $file := dig "catalog" "file" "" $settings }}
  {{- $isMounted := false }}
  {{- range $.Values.extraVolumeMounts }}
    {{- if and (not .readOnly) (hasPrefix (print (clean .mountPath) "/") (clean $file)) }}{{ $isMounted = true }}{{ end }}
  {{- end }}
  {{- if or (gt (int $.Values.replicas) 1) (not $isMounted) }}
    {{- fail "Pods can't share a SQLite file, and lose it when they stop. Replace settings.catalog.file with the secret catalog_url, for PostgreSQL. Or set replicas to 1, and mount a persistent volume at the file's folder with extraVolumes and extraVolumeMounts." }}
  {{- end }}
{{- end }}
{{- range $section, $keys := $settings }}
  {{- range $key, $value := $keys }}
    {{- if regexMatch "://[^/ ]*:[^/ ]*@|://.*[?&]\\w*(password|secret|token)=" (toString $value) }}
      {{- fail (printf "settings.%s.%s has a password or token in a URL, and a ConfigMap isn't secret. Check the key: such a URL belongs in a secret setting, such as kafka.broker." $section $key) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if not (has "continuation_keys" $given) }}
  {{- fail "Give the secret continuation_keys, such as the output of `openssl rand -hex 32`. Without a shared key, no pod can go on with another's scan." }}
{{- end }}

{{- $isAnonymous := has "auth_allow_anonymous" $given }}
{{- if not (or (has "auth_keys" $given) (has "auth_oidc_issuer" $given) (has "auth_jwt_algorithm" $given) $isAnonymous) }}
  {{- fail "Give the secret auth_keys, or set settings.auth.oidc_issuer or jwt_algorithm. To let every pod of the cluster in, set settings.auth.allow_anonymous." }}
{{- end }}
{{- if and .Values.serviceMonitor.enabled (not $isAnonymous) (not .Values.serviceMonitor.apiKeySecret) }}
  {{- fail "Set serviceMonitor.apiKeySecret. Prometheus needs a key with the grant admin." }}
{{- end }}

{{- $httpTls := .Values.httpTls | default dict }}
{{- if and $httpTls.mutual (not $httpTls.secret) }}
  {{- fail "Set httpTls.secret. Without it, httpTls.mutual would check nobody." }}
{{- end }}
{{- if and $httpTls.secret (or (has "http_tls_cert" $given) (has "http_tls_key" $given) (and $httpTls.mutual (has "http_tls_ca" $given))) }}
  {{- fail "httpTls sets http.tls_cert and tls_key, and with mutual also tls_ca. Remove them from settings and extraEnv." }}
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
  {{- $scrape := .Values.serviceMonitor.tlsConfig | default dict }}
  {{- if ne (empty $scrape) (eq (include "winnow.scheme" .) "http") }}
    {{- fail "Set serviceMonitor.tlsConfig if the HTTP port has TLS (httpTls.secret), and only then. Give it the certificate's ca, or for a public CA its serverName." }}
  {{- end }}
  {{- if and (or $httpTls.mutual (has "http_tls_ca" $given)) (not (or $scrape.cert $scrape.certFile)) }}
    {{- fail "Set serviceMonitor.tlsConfig.cert and keySecret. With mutual TLS, Prometheus needs a client certificate." }}
  {{- end }}
{{- end }}

{{- if include "winnow.listenerPorts" . | fromJsonArray }}
  {{- if not (or (has "catalog_url" $given) (has "catalog_file" $given)) }}
    {{- fail "Give the secret catalog_url. The listener needs PostgreSQL to keep views and filters in." }}
  {{- end }}
  {{- if .Values.listener.serverNames }}
    {{- $names := .Values.listener.serverNames }}
    {{- if .Values.listener.brokerPorts }}
      {{- fail "Remove listener.brokerPorts. With listener.serverNames, all brokers share one port." }}
    {{- end }}
    {{- $isName := regexMatch "^[A-Za-z0-9.-]*\\{node\\}[A-Za-z0-9.-]*(:[1-9][0-9]{0,4})?$" $names }}
    {{- if not (and $isName (contains "." $names) (le (include "winnow.namesPort" . | int) 65535)) }}
      {{- fail "Give listener.serverNames as a host name with {node} once and a dot, such as broker-{node}.winnow.example. A port may follow, as in :443." }}
    {{- end }}
    {{- if not (and (has "kafka_tls_cert" $given) (has "kafka_tls_key" $given)) }}
      {{- fail "listener.serverNames needs TLS. Set settings.kafka.tls_cert and tls_key, and mount those files with extraVolumes and extraVolumeMounts." }}
    {{- end }}
  {{- else if not .Values.listener.brokerPorts }}
    {{- fail "Set listener.brokerPorts to a port for each broker's node id, such as {0: 9193, 1: 9194}. Clients reach only the ports that the Service lists. With TLS, you can set listener.serverNames instead." }}
  {{- end }}
  {{- if not (or (has "kafka_tls_ca" $given) (has "kafka_allow_anonymous" $given)) }}
    {{- fail "Whoever reaches the listener reaches the broker. Set settings.kafka.tls_ca, or settings.kafka.allow_anonymous if the broker or a firewall controls access." }}
  {{- end }}
  {{- if not (has .Values.listener.serviceType (list "ClusterIP" "LoadBalancer" "NodePort")) }}
    {{- fail "Set listener.serviceType to NodePort, ClusterIP or LoadBalancer." }}
  {{- end }}
  {{- $isNodePort := eq .Values.listener.serviceType "NodePort" }}
  {{- if and .Values.listener.nodePorts (or (not $isNodePort) .Values.listener.serverNames) }}
    {{- fail "Remove listener.nodePorts. It goes with listener.serviceType NodePort and listener.brokerPorts." }}
  {{- end }}
  {{- range include "winnow.listenerPorts" . | fromJsonArray }}
    {{- if and $isNodePort (not (include "winnow.nodePort" (list $ .))) }}
      {{- fail (printf "Give port %v a node port in listener.nodePorts, such as {%v: 30092}. With listener.serverNames, put it at the end of that name." . .) }}
    {{- end }}
  {{- end }}
  {{- if and $isNodePort (not .Values.listener.advertisedHost) }}
    {{- fail "Set listener.advertisedHost to a name that leads to the nodes." }}
  {{- end }}
  {{- if and (eq .Values.listener.serviceType "LoadBalancer") (not .Values.listener.advertisedHost) }}
    {{- fail "Set listener.advertisedHost to the load balancer's name. Clients outside the cluster can't resolve the Service's." }}
  {{- end }}
{{- else }}
  {{- range list "brokerPorts" "serverNames" }}
    {{- if get $.Values.listener . }}
      {{- fail (printf "listener.%s is set, but no broker. Set settings.kafka.broker, or give the secret kafka_broker." .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if include "winnow.hasHaproxy" . }}
  {{- if not (include "winnow.listenerPorts" . | fromJsonArray) }}
    {{- fail "haproxy.enabled is set, but no broker. HAProxy only serves the listener, so set settings.kafka.broker, or give the secret kafka_broker." }}
  {{- end }}
  {{- if not (and .Values.haproxy.image .Values.haproxy.replicas) }}
    {{- fail "Set haproxy.image and haproxy.replicas. To get their defaults, upgrade with --reset-then-reuse-values in place of --reuse-values." }}
  {{- end }}
  {{- /* Kubernetes labels a StatefulSet's pods with its name and 11 more characters, and a label has at most 63. */}}
  {{- if gt (len (include "winnow.name" .)) 52 }}
    {{- fail (printf "With haproxy.enabled, the name %s may have at most 52 characters. Use a shorter name for the release." (include "winnow.name" .)) }}
  {{- end }}
{{- end }}

{{- $ownVolumes := list "settings" "secrets" "data" }}
{{- if $httpTls.secret }}{{ $ownVolumes = append $ownVolumes "http-tls" }}{{ end }}
{{- range .Values.extraVolumeMounts }}
  {{- if eq (clean .mountPath) "/var/lib/winnow" }}{{ $ownVolumes = without $ownVolumes "data" }}{{ end }}
{{- end }}
{{- range .Values.extraVolumes }}
  {{- if has .name $ownVolumes }}
    {{- fail (printf "Rename %s in extraVolumes and extraVolumeMounts. The chart has a volume of that name." .name) }}
  {{- end }}
{{- end }}
