apiVersion: v1
kind: Service
metadata:
  name: {{ include "rescind.name" . }}
  labels: {{- include "rescind.labels" . | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "rescind.selector" . | nindent 4 }}
  ports: {{- include "rescind.servicePorts" . | nindent 4 }}
{{- if ne .Values.store.kind "sql" }}
---
# Gossip finds the pods through this Service. It includes unready pods, because members must reach each other before
# they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rescind.name" . }}-gossip
  labels: {{- include "rescind.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "rescind.selector" . | nindent 4 }}
  ports:
    - {name: gossip-tcp, port: {{ .Values.gossip.port }}, targetPort: {{ .Values.gossip.port }}}
    - {name: gossip-udp, port: {{ .Values.gossip.port }}, targetPort: {{ .Values.gossip.port }}, protocol: UDP}
{{- end }}
