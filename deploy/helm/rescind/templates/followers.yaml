{{- if .Values.followers.enabled }}
{{- $name := printf "%s-follower" (include "rescind.name" .) }}
{{- $labels := dict "app.kubernetes.io/name" (printf "%s-follower" .Chart.Name) "app.kubernetes.io/instance" .Release.Name }}
{{- if not .Values.followers.secret }}{{ fail "followers.secret is empty: set it to a Secret that holds follower.key and admin.token but not cluster.key; values.yaml shows how to create one" }}{{ end }}
# Followers find the members through this Service. It includes unready pods, because a member that lacks the issuers'
# keys still serves followers. A member that has not caught up turns followers away by itself.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rescind.name" . }}-feed
  labels: {{- include "rescind.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "rescind.selector" . | nindent 4 }}
  ports:
    - {name: feed, port: {{ .Values.followers.port }}, targetPort: {{ .Values.followers.port }}}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector: {{- toYaml $labels | nindent 4 }}
  ports: {{- include "rescind.servicePorts" . | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
data:
  node.yaml: |
    {{- include "rescind.followerConfig" . | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  {{- if not .Values.followers.autoscaling.enabled }}
  replicas: {{ .Values.followers.replicas }}
  {{- end }}
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 25%}
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
      annotations:
        checksum/config: {{ include "rescind.checksum" (include "rescind.followerConfig" .) }}
    spec:
      automountServiceAccountToken: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- include "rescind.podSecurity" . | nindent 8 }}
      containers:
        - name: rescind
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve, --config, /etc/rescind/config/node.yaml]
          env:
            - name: RESCIND_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- $memory := dig "limits" "memory" "" (.Values.followers.resources | default dict) | toString }}
            {{- if regexMatch "^[0-9]+([KMGT]i|[kMGT])?$" $memory }}
            - name: GOMEMLIMIT
              value: {{ include "rescind.memLimit" (dict "memory" $memory "percent" .Values.goMemLimitPercent) | quote }}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            {{- include "rescind.containerPorts" . | trim | nindent 12 }}
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ include "rescind.scheme" .Values.followers.settings }}}
            periodSeconds: 10
            timeoutSeconds: 5
          # A follower is ready once it has its parent's revocations and knows its staleness.
          readinessProbe:
            httpGet: {path: /readyz{{ if .Values.followers.readyOnlyIfFresh }}/fresh{{ end }}, port: http, scheme: {{ include "rescind.scheme" .Values.followers.settings }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{- toYaml .Values.followers.resources | nindent 12 }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: config, mountPath: /etc/rescind/config, readOnly: true}
            - {name: secrets, mountPath: /etc/rescind/secrets, readOnly: true}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
        - name: config
          configMap: {name: {{ $name }}}
        - name: secrets
          secret: {secretName: {{ .Values.followers.secret }}, defaultMode: 0440}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress: {{- include "rescind.clientIngress" . | nindent 4 }}
{{- end }}
{{- with .Values.followers.autoscaling }}
{{- if .enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}}
  minReplicas: {{ $.Values.followers.replicas }}
  maxReplicas: {{ .maxReplicas }}
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: {{ .cpuPercent }}}}
{{- end }}
{{- end }}
{{- end }}
