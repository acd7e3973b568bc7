{{- include "rescind.checkSecrets" . }}
{{- include "rescind.check" . }}
{{- include "rescind.checkStore" . }}
{{- include "rescind.checkVolumes" . }}
{{- include "rescind.checkResize" . }}
{{- include "rescind.checkOpenCluster" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rescind.name" . }}
  labels: {{- include "rescind.labels" . | nindent 4 }}
  annotations:
    rescind/reloads-members: "true" # read by the next upgrade; see _resize.tpl
data:
  node.yaml: |
    {{- include "rescind.config" . | nindent 4 }}
