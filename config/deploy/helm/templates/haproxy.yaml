{{- if include "winnow.hasHaproxy" . }}
{{- $name := print (include "winnow.name" .) "-haproxy" }}
{{- $ports := include "winnow.listenerPorts" . | fromJsonArray }}
{{- range include "winnow.replicaNames" . | fromJsonArray }}
# A replica's Service keeps its address when the pod is replaced. A pod's own name in DNS could be out of date for as
# long as it is cached, and by then an upgrade has stopped the next replica.
apiVersion: v1
kind: Service
metadata:
  name: {{ . }}
  labels: {{- include "winnow.labels" $ | nindent 4 }}
spec:
  # HAProxy checks the replica itself. So a new one has served consumers before an upgrade stops the next.
  publishNotReadyAddresses: true
  selector: {{- include "winnow.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ . }}
  ports:
    # The ServiceMonitor would scrape a port named http a second time.
    - { name: checks, port: 7373, targetPort: http }
    {{- range $ports }}
    - { name: kafka-{{ . }}, port: {{ . }}, targetPort: kafka-{{ . }} }
    {{- end }}
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
data:
  haproxy.cfg: | {{- include "winnow.haproxyConfig" . | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.haproxy.replicas }}
  minReadySeconds: 10
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels: {{- include "winnow.haproxySelector" . | nindent 6 }}
  template:
    metadata:
      # Without Winnow's version, so that an upgrade of Winnow leaves these pods alone.
      labels: {{- include "winnow.haproxySelector" . | nindent 8 }}
      annotations:
        checksum/settings: {{ include "winnow.haproxyConfig" . | sha256sum | quote }}
    spec:
      automountServiceAccountToken: false
      # HAProxy closes its connections 5 s after the drain.
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 10 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "winnow.haproxySelector" . | nindent 14 }}
      containers:
        - name: haproxy
          image: {{ .Values.haproxy.image | quote }}
          command: [haproxy, -W, -db, -f, /etc/haproxy/haproxy.cfg]
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
          ports:
            - { name: probes, containerPort: 7373 }
            {{- range $ports }}
            - { name: kafka-{{ . }}, containerPort: {{ . }} }
            {{- end }}
          livenessProbe:
            httpGet: { path: /livez, port: probes }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /livez, port: probes }
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [sleep, {{ int .Values.drainSeconds | quote }}]
          resources: {{- toYaml .Values.haproxy.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: settings, mountPath: /etc/haproxy, readOnly: true }
      volumes:
        - name: settings
          configMap: { name: {{ $name }} }
{{- if gt (int .Values.haproxy.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "winnow.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "winnow.haproxySelector" . | nindent 6 }}
{{- end }}
{{- end }}
