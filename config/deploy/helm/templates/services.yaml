apiVersion: v1
kind: Service
metadata:
  name: {{ include "winnow.name" . }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
spec:
  selector: {{- include "winnow.selector" . | nindent 4 }}
  ports:
    {{- /* Meshes and gateways would go by the port's name. */}}
    - { name: http, port: 7373, targetPort: http{{ if eq (include "winnow.scheme" .) "https" }}, appProtocol: https{{ end }} }
{{- with include "winnow.listenerPorts" . | fromJsonArray }}
---
# The listener has a Service of its own, so that a load balancer doesn't publish the HTTP port too.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "winnow.name" $ }}-kafka
  labels: {{- include "winnow.labels" $ | nindent 4 }}
  annotations: {{- toYaml $.Values.listener.serviceAnnotations | nindent 4 }}
spec:
  type: {{ $.Values.listener.serviceType }}
  {{- if ne $.Values.listener.serviceType "ClusterIP" }}
  externalTrafficPolicy: {{ $.Values.listener.externalTrafficPolicy | default (eq $.Values.listener.serviceType "NodePort" | ternary "Cluster" "Local") }}
  {{- end }}
  selector: {{- include (empty (include "winnow.hasHaproxy" $) | ternary "winnow.selector" "winnow.haproxySelector") $ | nindent 4 }}
  ports:
    {{- range . }}
    - { name: kafka-{{ . }}, port: {{ include "winnow.namesPort" $ | default . }}, targetPort: kafka-{{ . }}{{ with include "winnow.nodePort" (list $ .) }}, nodePort: {{ . }}{{ end }} }
    {{- end }}
{{- end }}
