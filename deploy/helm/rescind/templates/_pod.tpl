{{/* Members, followers and the check of their settings run almost the same pod. The templates in this file take the
chart's context with one more entry, Role, which is one of the next two. */}}
{{- define "rescind.memberRole" -}}
isMember: true
name: {{ include "rescind.name" . }}
selector: {{- include "rescind.selector" . | nindent 2 }}
labels: {{- include "rescind.labels" . | nindent 2 }}
config: {{- include "rescind.config" . | nindent 2 }}
secret: {{ quote .Values.secret.name }}
resources: {{ toJson (.Values.resources | default dict) }}
readyOnlyIfFresh: {{ .Values.readyOnlyIfFresh }}
affinity: {{ toJson .Values.affinity }}
{{- end }}

{{- define "rescind.followerRole" -}}
name: {{ include "rescind.name" . }}-follower
selector: {{- include "rescind.followerSelector" . | nindent 2 }}
labels: {{- include "rescind.followerSelector" . | nindent 2 }}
config: {{- include "rescind.followerConfig" . | nindent 2 }}
secret: {{ quote .Values.followers.secret }}
resources: {{ toJson (.Values.followers.resources | default dict) }}
readyOnlyIfFresh: {{ .Values.followers.readyOnlyIfFresh }}
{{- /* A rule that keeps the members apart would keep the followers off every machine that has a member. */}}
affinity: {{ toJson (omit (.Values.affinity | default dict) "podAntiAffinity") }}
{{- end }}

{{/* The members' pod. Unlike the templates below, it takes the chart's context alone. */}}
{{- define "rescind.memberPod" -}}
{{- include "rescind.pod" (merge (dict "Role" (include "rescind.memberRole" . | fromYaml)) .) }}
{{- end }}

{{- define "rescind.pod" -}}
{{- $scheme := include "rescind.scheme" .Role.config -}}
metadata:
  labels: {{- merge (dict) .Role.selector (.Values.podLabels | default dict) .Role.labels | toYaml | nindent 4 }}
  annotations:
    checksum/config: {{ include "rescind.checksum" (toYaml .Role.config) }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  serviceAccountName: {{ include "rescind.serviceAccount" . }}
  {{- include "rescind.podSettings" . | nindent 2 }}
  # shutdown.delay is 5 s, and handing revocations to peers takes up to 2 s more.
  terminationGracePeriodSeconds: 30
  containers:
    - {{ include "rescind.container" . | indent 6 | trim }}
      args: [serve, --config, /etc/rescind/config/node.yaml]
      ports:
        {{- include "rescind.containerPorts" . | trim | nindent 8 }}
        {{- if and .Role.isMember .Values.gossip.enabled }}
        - {name: gossip-tcp, containerPort: {{ .Values.gossip.port }}}
        - {name: gossip-udp, containerPort: {{ .Values.gossip.port }}, protocol: UDP}
        {{- end }}
        {{- if and .Role.isMember .Values.followers.enabled }}
        - {name: feed, containerPort: {{ .Values.followers.port }}}
        {{- end }}
      # A large revocation list takes a while to load.
      startupProbe:
        httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        failureThreshold: 60
      livenessProbe:
        httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
        periodSeconds: 10
        timeoutSeconds: 5
      # A node is ready once it has caught up with its store, its peers or its parent, and has some issuer's keys.
      readinessProbe:
        httpGet: {path: /readyz{{ if .Role.readyOnlyIfFresh }}/fresh{{ end }}, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 2
  volumes:
    {{- include "rescind.secretVolumes" . | nindent 4 }}
    - name: config
      configMap: {name: {{ .Role.name }}}
    {{- if and .Role.isMember (ne .Values.store.kind "disk") }}
    - name: data
      emptyDir: {sizeLimit: 64Mi}
    {{- end }}
  {{- with .Role.affinity }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if .Values.topologySpread }}
  topologySpreadConstraints:
    {{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
    - maxSkew: 1
      topologyKey: {{ $key }}
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- toYaml $.Role.selector | nindent 10 }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "rescind.podSettings" -}}
automountServiceAccountToken: false
securityContext: {{- include "rescind.podSecurity" . | nindent 2 }}
{{- range $key, $value := pick .Values "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
{{- with $value }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rescind.secretVolumes" -}}
- name: secrets
  secret: {secretName: {{ .Role.secret }}, defaultMode: 0440}
{{- with .Values.extraVolumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}

{{- define "rescind.container" -}}
{{- /* Server-side apply refuses a variable that appears twice, so one from extraEnv replaces the chart's. */}}
{{- $variables := dict }}
{{- $names := list }}
{{- range concat (include "rescind.env" . | fromYamlArray) (.Values.extraEnv | default list) }}
{{- $_ := set $variables .name . }}
{{- $names = append (without $names .name) .name }}
{{- end }}
{{- /* POD_IP must come before the variables that refer to it. */}}
{{- if hasKey $variables "POD_IP" }}{{ $names = prepend $names "POD_IP" | uniq }}{{ end -}}
name: rescind
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
  {{- range $names }}{{ get $variables . | list | toYaml | nindent 2 }}{{ end }}
resources: {{- toYaml .Role.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: config, mountPath: /etc/rescind/config, readOnly: true}
  - {name: secrets, mountPath: /etc/rescind/secrets, readOnly: true}
  {{- if .Role.isMember }}
  - {name: data, mountPath: /data}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "rescind.env" -}}
- name: RESCIND_NODE_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
{{- if and .Role.isMember .Values.gossip.enabled }}
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
# The address gets the port of gossip.bind. An IPv6 address needs no brackets here.
- {name: RESCIND_GOSSIP_ADVERTISE, value: "$(POD_IP)"}
{{- end }}
{{- with include "rescind.bytes" (.Role.resources.limits).memory }}
- name: GOMEMLIMIT
  value: {{ div (mul . $.Values.goMemLimitPercent) 100 | quote }}
{{- end }}
# These two repeat node.yaml for the commands that "kubectl exec" runs.
{{- with dig "admin" "token-file" "" .Role.config }}
- {name: RESCIND_ADMIN_TOKEN_FILE, value: {{ quote . }}}
{{- end }}
{{- with dig "admin" "addr" "" .Role.config }}
- {name: RESCIND_ADMIN_ADDR, value: {{ quote . }}}
{{- end }}
{{- end }}
