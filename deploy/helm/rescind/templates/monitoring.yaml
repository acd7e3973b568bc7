{{- $kinds := dict "" .Values.settings }}
{{- if .Values.followers.enabled }}{{ $_ := set $kinds "-follower" .Values.followers.settings }}{{ end }}
{{- range $suffix, $settings := $kinds }}
{{- $name := print (include "rescind.name" $) $suffix }}
{{- $labels := dict "app.kubernetes.io/name" (print $.Chart.Name $suffix) "app.kubernetes.io/instance" $.Release.Name }}
{{- if $.Values.admin.enabled }}
---
# The admin listener has its own Service, so that service.type never exposes it.
apiVersion: v1
kind: Service
metadata:
  name: {{ print $name "-admin" | trunc 63 }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector: {{- toYaml $labels | nindent 4 }}
  ports:
    - {name: admin, port: {{ $.Values.admin.port }}, targetPort: admin}
{{- end }}
{{- if $.Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- merge (dict) $labels $.Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  endpoints:
    - port: {{ $.Values.admin.enabled | ternary "admin" "http" }}
      path: /metrics
      scheme: {{ include "rescind.scheme" $settings | lower }}
      interval: {{ $.Values.serviceMonitor.interval }}
      relabelings: # the alerts expect one job for each cluster
        - action: replace
          sourceLabels: [__meta_kubernetes_namespace]
          targetLabel: job
          replacement: $1/{{ $name }}
      {{- with $.Values.serviceMonitor.tlsConfig }}
      tlsConfig: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
{{- with .Values.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "rescind.name" $ }}
  labels: {{- merge (include "rescind.labels" $ | fromYaml) .labels | toYaml | nindent 4 }}
spec:
  {{- $.Files.Get "rules.yml" | replace "runbook_url: " (print "runbook_url: " .runbookBase) | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
