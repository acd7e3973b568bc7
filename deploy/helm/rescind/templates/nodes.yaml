{{- $stateful := eq .Values.store.kind "disk" }}
apiVersion: apps/v1
kind: {{ $stateful | ternary "StatefulSet" "Deployment" }}
metadata:
  name: {{ include "rescind.name" . }}
  labels: {{- include "rescind.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "rescind.selector" . | nindent 6 }}
  {{- if $stateful }}
  serviceName: {{ include "rescind.name" . }}-gossip
  # The pods must start together, because each waits for its peers before it becomes ready.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  {{- else }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  {{- end }}
  template:
    {{- include "rescind.memberPod" . | nindent 4 }}
  {{- if $stateful }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.store.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.store.size }}}}
  {{- end }}
