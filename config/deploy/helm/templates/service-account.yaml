{{- if (.Values.serviceAccount | default dict).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "winnow.serviceAccount" . | quote }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.serviceAccount.annotations | nindent 4 }}
# Winnow never calls Kubernetes. A cloud's workload identity mounts a token of its own.
automountServiceAccountToken: false
{{- end }}
