{{/* Refuses to move a running release into or out of a database. The new pods would become ready with an empty list,
so logged-out tokens would pass again.

lookup finds nothing under "helm template", and "helm rollback" renders nothing, so neither is checked. */}}
{{- define "rescind.checkStore" -}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (include "rescind.name" .) }}
{{- $from := (get .data "node.yaml" | fromYaml).store.kind }}
{{- $to := (include "rescind.config" $ | fromYaml).store.kind }}
{{- $entersDatabase := and (ne $from "sql") (eq $.Values.store.kind "sql") }}
{{- $leavesDatabase := and (eq $from "sql") (ne $to "sql") }}
{{- if or $entersDatabase $leavesDatabase }}
{{- fail (printf "store.kind cannot go from %s to %s in an upgrade, because the new store would lack the revocations. Install a second release, and restore a backup into it; see docs/kubernetes.md." $from $to) }}
{{- end }}
{{- end }}
{{- end }}
