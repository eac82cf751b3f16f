{{- $name := include "winnow.name" . }}
{{- $tag := list .Values.image.tag | join "" | default .Chart.AppVersion }}
{{- $secretValues := include "winnow.secretValues" . | fromJson }}
{{- $hasHaproxy := include "winnow.hasHaproxy" . }}
{{- $given := include "winnow.given" . | fromJsonArray }}
{{- $http := include "winnow.http" . | fromJson }}
{{- $probeScheme := eq (include "winnow.scheme" .) "https" | ternary ", scheme: HTTPS" "" }}
{{- $hasOwnData := false }}
{{- range .Values.extraVolumeMounts }}{{ if eq (clean .mountPath) "/var/lib/winnow" }}{{ $hasOwnData = true }}{{ end }}{{ end }}
apiVersion: apps/v1
kind: {{ if $hasHaproxy }}StatefulSet{{ else }}Deployment{{ end }}
metadata:
  name: {{ $name }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  {{- if $hasHaproxy }}
  # HAProxy needs replicas that keep their names. They keep no state, so none waits for another to start.
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy: { type: RollingUpdate }
  {{- else if has "catalog_file" $given }}
  # Only one pod at a time may have the SQLite file.
  strategy: { type: Recreate }
  {{- else }}
  # An old pod stops only when a new one has been ready for a while.
  minReadySeconds: 10
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  {{- end }}
  selector:
    matchLabels: {{- include "winnow.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "winnow.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        # The service reads its settings at the start, so a change must replace the pods.
        checksum/settings: {{ print (include "winnow.toml" .) (toJson $secretValues) | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- with include "winnow.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      # Kubernetes would fill in this older name itself, and keep the account by it after a rollback.
      serviceAccount: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      # The service takes up to 10 s to stop, after preStop and the longer of http.drain_time and the handover.
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds (max .Values.drainSeconds (include "winnow.handoverSeconds" .)) 15 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "winnow.selector" . | nindent 14 }}
      containers:
        - name: winnow
          image: {{ printf "%s:%s" .Values.image.repository $tag | quote }}
          args: [serve]
          env:
            - { name: WINNOW_CONFIG, value: /etc/winnow/settings/winnow.toml }
            # The image sets these two variables, which would override the address in winnow.toml.
            - { name: WINNOW_HTTP_HOST, value: {{ $http.host | quote }} }
            - { name: WINNOW_HTTP_PORT, value: {{ int $http.port | quote }} }
            {{- range include "winnow.secretNames" . | fromJsonArray }}
            {{- $isOfSettings := not (hasKey ($.Values.secrets.values | default dict) .) }}
            {{- if and $isOfSettings (has . (list "views_hash_secret" "auth_jwt_key")) (regexMatch "[\r\n]$" (get $secretValues .)) }}
            # This key ends with a line break. The service would drop that from a file, and so use another key.
            - name: WINNOW_{{ upper . }}
              valueFrom:
                secretKeyRef: { name: {{ $name }}-values, key: {{ . }} }
            {{- else }}
            - { name: WINNOW_{{ upper . }}_FILE, value: /etc/winnow/secrets/{{ . }} }
            {{- end }}
            {{- end }}
            {{- if not (or (hasKey ((.Values.settings).pool | default dict) "workers") (has "pool_workers" $given)) }}
            # Without a CPU limit, the default would be a worker for each core of the node.
            - name: WINNOW_POOL_WORKERS
              valueFrom:
                resourceFieldRef: { resource: requests.cpu, divisor: '1' }
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: http, containerPort: {{ $http.port }} }
            {{- range include "winnow.listenerPorts" . | fromJsonArray }}
            - { name: kafka-{{ . }}, containerPort: {{ . }} }
            {{- end }}
          # The port opens once the catalog is migrated, which is allowed to take five minutes.
          startupProbe:
            httpGet: { path: /livez, port: http{{ $probeScheme }} }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: http{{ $probeScheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http{{ $probeScheme }} }
            {{- if $hasHaproxy }}
            # Many releases of Kubernetes ignore minReadySeconds for Parallel pods, so this wait paces an upgrade.
            initialDelaySeconds: 15
            {{- end }}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [sleep, {{ int .Values.drainSeconds | quote }}]
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: settings, mountPath: /etc/winnow/settings, readOnly: true }
            - { name: secrets, mountPath: /etc/winnow/secrets, readOnly: true }
            {{- if (.Values.httpTls).secret }}
            - { name: http-tls, mountPath: /etc/winnow/http-tls, readOnly: true }
            {{- end }}
            {{- if not $hasOwnData }}
            - { name: data, mountPath: /var/lib/winnow }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: settings
          configMap: { name: {{ $name }} }
        - name: secrets
          projected:
            defaultMode: 288 # 0440
            sources:
              {{- if $secretValues }}
              - secret: { name: {{ $name }}-values }
              {{- end }}
              {{- if .Values.secrets.existing }}
              - secret:
                  name: {{ .Values.secrets.existing | quote }}
                  items:
                    {{- range .Values.secrets.existingKeys }}
                    - { key: {{ . }}, path: {{ . }} }
                    {{- end }}
              {{- end }}
        {{- with (.Values.httpTls).secret }}
        - name: http-tls
          projected:
            defaultMode: 288
            sources:
              - secret:
                  name: {{ quote . }}
                  items:
                    - { key: tls.crt, path: tls.crt }
                    - { key: tls.key, path: tls.key }
                    {{- if $.Values.httpTls.mutual }}
                    - { key: ca.crt, path: ca.crt }
                    {{- end }}
        {{- end }}
        {{- if not $hasOwnData }}
        # For a folder of columns.
        - name: data
          emptyDir: {}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
