{{/* Whether HAProxy stands before the listener: "true" or nothing. An upgrade with --reuse-values may lack the section. */}}
{{- define "winnow.hasHaproxy" -}}
{{ if (.Values.haproxy | default dict).enabled }}true{{ end }}
{{- end }}

{{/* The name differs from the replicas', so that their Service, budget and monitor don't select HAProxy. */}}
{{- define "winnow.haproxySelector" -}}
app.kubernetes.io/name: winnow-haproxy
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The names of the replicas' pods and Services, as a JSON list. HAProxy needs one even while `replicas` is 0. */}}
{{- define "winnow.replicaNames" -}}
{{- $names := list }}
{{- range until (max .Values.replicas 1 | int) }}{{ $names = append $names (printf "%s-%d" (include "winnow.name" $) .) }}{{ end }}
{{- toJson $names }}
{{- end }}

{{/*
The text of haproxy.cfg. The files in config/deploy/haproxy/ explain its lines, and one test runs both.

It binds the pod's address, IPv4 or IPv6, because "::" fails on a node without IPv6. Loopback is for port forwarding.
*/}}
{{- define "winnow.haproxyConfig" -}}
{{- $replicas := include "winnow.replicaNames" . | fromJsonArray }}
{{- $count := len $replicas -}}
global
    fd-hard-limit 100000
    hard-stop-after 5s

defaults
    mode tcp
    log stdout format raw daemon
    timeout connect 5s
    timeout client 1h
    timeout server 1h
    timeout client-fin 30s
    timeout server-fin 30s
    option tcpka
    option allbackups
    balance hash var(sess.broker),div({{ $count }})
    default-server on-marked-down shutdown-sessions

frontend probes
    mode http
    no log
    bind "${POD_IP}:7373"
    timeout client 10s
    monitor-uri /livez

frontend kafka
    option tcplog
    {{- range include "winnow.listenerPorts" . | fromJsonArray }}
    bind "${POD_IP}:{{ . }}"
    bind 127.0.0.1:{{ . }}
    {{- end }}
    {{- with .Values.listener.serverNames }}
    tcp-request inspect-delay 10s
    tcp-request content set-var(sess.broker) req.ssl_sni,lower,regsub(^{{ splitList "{node}" . | first | lower }},),add(0) if { req.ssl_hello_type 1 }
    {{- else }}
    tcp-request session set-var(sess.broker) dst_port
    {{- end }}
    use_backend winnow-first-%[var(sess.broker),mod({{ $count }})]
    default_backend winnow-first-0

backend winnow-checks
    option httpchk
    http-check disable-on-404
    http-check send-state
    http-check send meth GET uri /readyz hdr Winnow-Replicas %[nbsrv(winnow-checks)]/{{ $count }}
    timeout check 5s
    default-server check port 7373 inter 1s fall 3 rise 2
    {{- range $at, $host := $replicas }}
    server replica-{{ $at }} {{ $host }}
    {{- end }}
{{- range $first := until $count }}

backend winnow-first-{{ $first }}
    option httpchk
    http-check disable-on-404
    {{- range $step := until $count }}
    {{- $at := mod (add $first $step) $count }}
    server replica-{{ $at }} {{ index $replicas $at }} track winnow-checks/replica-{{ $at }}{{ if $step }} backup{{ end }}
    {{- end }}
{{- end }}
{{- end }}
