{{/*
The objects' name. It leaves room for "-kafka" in the 63 characters of a Service's name.

That name can't have a dot, and before Kubernetes 1.36 it can't begin with a digit. Such a release gets another name,
with a hash that keeps prod.eu apart from prod-eu. A release that has its Service already keeps the name.
*/}}
{{- define "winnow.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-winnow") (contains "winnow" .Release.Name) | trunc 57 | trimSuffix "-" }}
{{- if or (regexMatch "^[a-z][^.]*$" $name) (lookup "v1" "Service" .Release.Namespace $name) }}
  {{- $name }}
{{- else }}
  {{- print "winnow-" (replace "." "-" .Release.Name) | trunc 48 | trimSuffix "-" }}-{{ sha256sum .Release.Name | trunc 8 }}
{{- end }}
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

{{/*
Splits the user's settings, and returns JSON: `plain` has the sections for the ConfigMap, and `secret` has the secret
settings by SECTION_KEY. A test compares the three lists below with the settings that the service declares.
*/}}
{{- define "winnow.splitSettings" -}}
{{- $tables := list "auth.clients" "auth.groups" }}
{{- $secretSections := list "brokers" "registries" }}
{{- $secretKeys := list
  "auth.jwt_key"
  "auth.keys"
  "catalog.url"
  "continuation.keys"
  "kafka.broker"
  "schemas.registry_token"
  "schemas.registry_url"
  "views.hash_secret"
}}
{{- $plain := dict }}
{{- $secret := dict }}
{{- range $section, $keys := .Values.settings }}
  {{- /* YAML reads an empty section as null. */}}
  {{- if $keys }}
    {{- if not (and (kindIs "map" $keys) (regexMatch "^[a-z]+$" $section)) }}
      {{- fail (printf "settings has %q, which is no section. Nest each key under its section, as in views: {hash_secret: TEXT}." $section) }}
    {{- end }}
    {{- range $key, $value := $keys }}
      {{- $name := printf "%s.%s" $section $key }}
      {{- $spelt := ternary (lower $key | replace "-" "_") $key (has $section (list "brokers" "registries" "stores")) }}
      {{- if not (regexMatch "^[a-z][a-z0-9_]*$" $spelt) }}
        {{- fail (printf "settings.%s is no setting. A key has only a-z, 0-9 and _, as in hash_secret." $name) }}
      {{- end }}
      {{- /* brokers.main_file names a file with the URL of main, unless it is a URL itself. */}}
      {{- $isPath := and (hasSuffix "_file" $key) (not (contains "://" (toString $value))) }}
      {{- $isSecret := or (has $name $secretKeys) (and (has $section $secretSections) (not $isPath)) }}
      {{- range ternary $value (list $value) (kindIs "slice" $value) }}
        {{- if or (and (kindIs "map" .) (not (has $name $tables))) (kindIs "slice" .) }}
          {{- fail (printf "settings.%s is nested too deeply. Give it one value, or a list of strings." $name) }}
        {{- else if and $isSecret (not (kindIs "string" .)) (not (kindIs "invalid" .)) }}
          {{- fail (printf "settings.%s must be text. Put it in quotes, or give it with --set-string." $name) }}
        {{- end }}
      {{- end }}
      {{- if not $isSecret }}
        {{- $_ := set $plain $section (set (get $plain $section | default dict) $key $value) }}
      {{- else if $value }}
        {{- $_ := set $secret (printf "%s_%s" $section $spelt) $value }}
      {{- end }}
      {{- /* A variable can't spell prod-eu, so it overrides an empty entry of that name. */}}
      {{- if and $isSecret (ne $key $spelt) }}
        {{- $_ := set $plain $section (set (get $plain $section | default dict) $key "") }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- dict "plain" $plain "secret" $secret | toJson }}
{{- end }}

{{/* The user's settings that aren't secret, as JSON. */}}
{{- define "winnow.settings" -}}
{{ (include "winnow.splitSettings" . | fromJson).plain | toJson }}
{{- end }}

{{/*
The strings of the chart's own Secret by name, as JSON: `secrets.values`, and the secret settings that `secrets` doesn't
override. Those are written so that they mean in a secret's file what they would in winnow.toml.
*/}}
{{- define "winnow.secretValues" -}}
{{- $texts := dict }}
{{- range $name, $value := (include "winnow.splitSettings" . | fromJson).secret }}
  {{- $text := join "\n" $value }}
  {{- if has $name (list "auth_keys" "continuation_keys") }}
    {{- $text = ternary (replace "," "\n" $text) $text (kindIs "string" $value) }}
  {{- else if regexMatch "^(kafka_|brokers_|registries_|schemas_registry_url)" $name }}
    {{- $text = regexReplaceAll "(^file:(?://)?|[?&](?:ca|cert|key|token_file|assertion_file)=)([.\\w])" $text "${1}/etc/winnow/settings/${2}" }}
  {{- end }}
  {{- if not (has $name $.Values.secrets.existingKeys) }}{{ $_ := set $texts $name $text }}{{ end }}
{{- end }}
{{- range $name, $value := .Values.secrets.values }}{{ $_ := set $texts $name (join "\n" $value) }}{{ end }}
{{- toJson $texts }}
{{- end }}

{{/* The names of all secrets that the service gets, as a JSON list. */}}
{{- define "winnow.secretNames" -}}
{{ concat (.Values.secrets.existingKeys | default list) (include "winnow.secretValues" . | fromJson | keys) | sortAlpha | toJson }}
{{- end }}

{{/*
The settings that are on, as a JSON list of SECTION_KEY. Each may come from `secrets`, `settings` or `extraEnv`, and
KEY_file counts as KEY.
*/}}
{{- define "winnow.given" -}}
{{- $values := dict }}
{{- range $section, $keys := include "winnow.settings" . | fromJson }}
  {{- range $key, $value := $keys }}{{ $_ := set $values (printf "%s_%s" $section $key) $value }}{{ end }}
{{- end }}
{{- range .Values.extraEnv }}
  {{- if hasPrefix "WINNOW_" .name }}{{ $_ := set $values (trimPrefix "WINNOW_" .name | lower) (or .value .valueFrom) }}{{ end }}
{{- end }}
{{- $names := include "winnow.secretNames" . | fromJsonArray }}
{{- range $name, $value := $values }}
  {{- if and $value (ne (toString $value) "false") }}{{ $names = concat $names (list $name (trimSuffix "_file" $name)) }}{{ end }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{/* The replicas' service account, or nothing for the namespace's default one. */}}
{{- define "winnow.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ if .name }}{{ .name }}{{ else if .create }}{{ include "winnow.name" $ }}{{ end }}{{ end }}
{{- end }}

{{/* The pods' HTTP `host` and `port`, as JSON. "::" takes IPv6 and IPv4, or only IPv4 on a node without IPv6. */}}
{{- define "winnow.http" -}}
{{- $http := (include "winnow.settings" . | fromJson).http | default dict }}
{{- dict "host" ($http.host | default "::") "port" ($http.port | default 7373) | toJson }}
{{- end }}

{{/* "https" or "http". An upgrade with --reuse-values may lack httpTls. */}}
{{- define "winnow.scheme" -}}
{{ if or (.Values.httpTls).secret (has "http_tls_cert" (include "winnow.given" . | fromJsonArray)) }}https{{ else }}http{{ end }}
{{- end }}

{{/* The HTTP Service's name in the cluster. */}}
{{- define "winnow.httpHost" -}}
{{ include "winnow.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The listener's ports, as a JSON list. It is empty if the listener is off. */}}
{{- define "winnow.listenerPorts" -}}
{{- $ports := list }}
{{- if has "kafka_broker" (include "winnow.given" . | fromJsonArray) }}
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

{{/* An upgrade with --reuse-values may lack the value. */}}
{{- define "winnow.handoverSeconds" -}}
{{ dig "handoverSeconds" 60 .Values.listener | int }}
{{- end }}

{{/* Takes the root and a port of the pods, and returns its node port, or nothing. */}}
{{- define "winnow.nodePort" -}}
{{- $listener := (first .).Values.listener }}
{{- if eq $listener.serviceType "NodePort" }}
  {{- if $listener.serverNames }}{{ include "winnow.namesPort" (first .) }}
  {{- else }}{{ get ($listener.nodePorts | default dict) (last . | toString) }}{{ end }}
{{- end }}
{{- end }}

{{/* The text of winnow.toml: the user's settings, and the addresses that the Services expect. */}}
{{- define "winnow.toml" -}}
{{- $own := dict "http" (include "winnow.http" . | fromJson) }}
{{- $hasSqlite := has "catalog_file" (include "winnow.given" . | fromJsonArray) }}
{{- if (.Values.httpTls).secret }}
  {{- $_ := merge $own.http (dict "tls_cert" "/etc/winnow/http-tls/tls.crt" "tls_key" "/etc/winnow/http-tls/tls.key") }}
  {{- if .Values.httpTls.mutual }}{{ $_ := set $own.http "tls_ca" "/etc/winnow/http-tls/ca.crt" }}{{ end }}
{{- end }}
{{- /* A pod with SQLite has no successor until it has stopped. */}}
{{- if not $hasSqlite }}
  {{- $_ := set $own.http "drain_time" (printf "%ds" (min .Values.drainSeconds 600)) }}
{{- end }}
{{- if include "winnow.listenerPorts" . | fromJsonArray }}
  {{- $ports := list }}
  {{- range $node, $port := .Values.listener.brokerPorts }}{{ $ports = append $ports (printf "%s=%d" $node (int $port)) }}{{ end }}
  {{- $listen := printf "%s:%d" (replace "::" "[::]" $own.http.host) (int .Values.listener.port) }}
  {{- $_ := set $own "kafka" (dict "listen" $listen "ports" $ports "advertised_host" (include "winnow.advertisedHost" .)) }}
  {{- with .Values.listener.serverNames }}{{ $_ := set $own.kafka "server_names" . }}{{ end }}
  {{- $mapped := list }}
  {{- range $port, $outer := .Values.listener.nodePorts }}{{ $mapped = append $mapped (printf "%s=%d" $port (int $outer)) }}{{ end }}
  {{- with $mapped }}{{ $_ := set $own.kafka "advertised_ports" . }}{{ end }}
  {{- $seconds := include "winnow.handoverSeconds" . }}
  {{- if ne $seconds "60" }}{{ $_ := set $own.kafka "handover_time" (print $seconds "s") }}{{ end }}
  {{- /* HAProxy makes itself known, and a pod with SQLite has no successor until it has stopped. */}}
  {{- if not (or (include "winnow.hasHaproxy" .) $hasSqlite) }}
    {{- $_ := set $own.kafka "behind_balancer" true }}
  {{- end }}
{{- end }}
{{- mergeOverwrite (include "winnow.settings" . | fromJson) $own | toToml }}
{{- end }}
