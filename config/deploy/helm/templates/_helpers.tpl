{{/* Leaves room for "-kafka" in the 63 characters of a Service's name. */}}
{{- define "winnow.name" -}}
{{ ternary .Release.Name (print .Release.Name "-winnow") (contains "winnow" .Release.Name) | trunc 57 | trimSuffix "-" }}
{{- end }}

{{- define "winnow.selector" -}}
app.kubernetes.io/name: winnow
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "winnow.labels" -}}
{{ include "winnow.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The user's settings as JSON, without empty sections. YAML reads those as null. */}}
{{- define "winnow.settings" -}}
{{- $sections := dict }}
{{- range $name, $keys := .Values.settings }}{{ if $keys }}{{ $_ := set $sections $name $keys }}{{ end }}{{ end }}
{{- toJson $sections }}
{{- end }}

{{/* The names of all secret settings, as a JSON list. */}}
{{- define "winnow.secretNames" -}}
{{ concat .Values.secrets.existingKeys (keys .Values.secrets.values) | sortAlpha | toJson }}
{{- end }}

{{/* The listener's ports, as a JSON list. It is empty if the listener is off. */}}
{{- define "winnow.listenerPorts" -}}
{{- $ports := list }}
{{- $settings := include "winnow.settings" . | fromJson }}
{{- if or (dig "kafka" "broker" "" $settings) (has "kafka_broker" (include "winnow.secretNames" . | fromJsonArray)) }}
  {{- $ports = list (int .Values.listener.port) }}
  {{- range .Values.listener.brokerPorts }}{{ $ports = append $ports (int .) }}{{ end }}
{{- end }}
{{- uniq $ports | toJson }}
{{- end }}

{{- define "winnow.advertisedHost" -}}
{{ .Values.listener.advertisedHost | default (printf "%s-kafka.%s.svc" (include "winnow.name" .) .Release.Namespace) }}
{{- end }}

{{/* The port at the end of listener.serverNames, or nothing. */}}
{{- define "winnow.namesPort" -}}
{{ .Values.listener.serverNames | default "" | regexFind ":[0-9]+$" | trimPrefix ":" }}
{{- end }}

{{/* The text of winnow.toml: the user's settings, and the addresses that the Services expect. */}}
{{- define "winnow.toml" -}}
{{- $own := dict "http" (dict "host" "0.0.0.0" "port" 7373) }}
{{- if include "winnow.listenerPorts" . | fromJsonArray }}
  {{- $ports := list }}
  {{- range $node, $port := .Values.listener.brokerPorts }}{{ $ports = append $ports (printf "%s=%d" $node (int $port)) }}{{ end }}
  {{- $listen := printf "0.0.0.0:%d" (int .Values.listener.port) }}
  {{- $_ := set $own "kafka" (dict "listen" $listen "ports" $ports "advertised_host" (include "winnow.advertisedHost" .)) }}
  {{- with .Values.listener.serverNames }}{{ $_ := set $own.kafka "server_names" . }}{{ end }}
{{- end }}
{{- mergeOverwrite (include "winnow.settings" . | fromJson) $own | toToml }}
{{- end }}
