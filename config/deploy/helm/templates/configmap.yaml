apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "winnow.name" . }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
data:
  winnow.toml: | {{- include "winnow.toml" . | trim | nindent 4 }}
