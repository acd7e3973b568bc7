{{- /* Before an upgrade changes anything, these Jobs run "rescind config check" with the new image, settings and
Secrets. Running nodes ignore an invalid node.yaml, so the upgrade could otherwise succeed, and every later start
would fail. */}}
{{- if .Release.IsUpgrade }}
{{- $roles := dict "check" "rescind.memberRole" }}
{{- if .Values.followers.enabled }}{{ $_ := set $roles "check-follow" "rescind.followerRole" }}{{ end }}
{{- $labels := dict "app.kubernetes.io/name" (print .Chart.Name "-check") "app.kubernetes.io/instance" .Release.Name }}
{{- $account := include "rescind.serviceAccount" . }}
{{- range $suffix, $role := $roles }}
{{- with merge (dict "Role" (include $role $ | fromYaml)) $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "rescind.name" . }}-{{ $suffix }}
  labels: {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      {{- /* A mesh's sidecar would keep the Job from ending. */}}
      {{- $ownLabels := merge (dict "sidecar.istio.io/inject" "false") $labels }}
      {{- $ownAnnotations := dict "linkerd.io/inject" "disabled" "rescind/node.yaml" (toYaml .Role.config) }}
      labels: {{- merge $ownLabels (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{- merge $ownAnnotations (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- /* An account that this upgrade creates does not exist yet. */}}
      {{- if or (not .Values.serviceAccount.create) (lookup "v1" "ServiceAccount" .Release.Namespace $account) }}
      serviceAccountName: {{ $account }}
      {{- end }}
      {{- include "rescind.podSettings" . | nindent 6 }}
      affinity: {{- pick (.Values.affinity | default dict) "nodeAffinity" | toYaml | nindent 8 }}
      containers:
        - {{ include "rescind.container" . | indent 10 | trim }}
          args:
            - config
            - check
            - --config=/etc/rescind/config/node.yaml
            {{- with .Role.config.cluster.members }}
            - --node.name={{ join "," . | splitList "," | first }}
            {{- end }}
      volumes:
        {{- include "rescind.secretVolumes" . | nindent 8 }}
        - name: config
          downwardAPI:
            items: [{path: node.yaml, fieldRef: {fieldPath: "metadata.annotations['rescind/node.yaml']"}}]
        - name: data
          emptyDir: {}
{{- end }}
{{- end }}
{{- end }}
