{{- if .Values.secrets.values }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "winnow.name" . }}-values
  labels: {{- include "winnow.labels" . | nindent 4 }}
data:
  {{- range $name, $value := .Values.secrets.values }}
  {{ $name }}: {{ join "\n" $value | b64enc | quote }}
  {{- end }}
{{- end }}
