{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "winnow.name" . }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # This names the job "winnow", whatever the release is called.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "winnow.selector" . | nindent 6 }}
  endpoints:
    - port: http
      {{- if eq (include "winnow.scheme" .) "https" }}
      scheme: https
      # Prometheus connects to each pod's address, which no certificate lists.
      tlsConfig: {{- merge (dict) .Values.serviceMonitor.tlsConfig (dict "serverName" (include "winnow.httpHost" .)) | toYaml | nindent 8 }}
      {{- end }}
      {{- with .Values.serviceMonitor.apiKeySecret }}
      authorization:
        credentials: {{- toYaml . | nindent 10 }}
      {{- end }}
{{- end }}
