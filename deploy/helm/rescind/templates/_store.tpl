{{/* Refuses to move a running release to another store if the new pods would become ready with an empty list, so that
logged-out tokens would pass again. Members with a database fetch no list from other members. Between a StatefulSet and
a Deployment there is no rolling update, so all old pods stop at once.

lookup finds nothing under "helm template", and "helm rollback" renders nothing, so neither is checked. */}}
{{- define "rescind.checkStore" -}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (include "rescind.name" .) }}
{{- $from := (get .data "node.yaml" | fromYaml).store.kind }}
{{- $to := (include "rescind.config" $ | fromYaml).store.kind }}
{{- $entersDatabase := and (ne $from "sql") (eq $.Values.store.kind "sql") }}
{{- $leavesDatabase := and (eq $from "sql") (ne $to "sql") }}
{{- $hadDisks := not (empty (lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "rescind.name" $))) }}
{{- $stopsAllPods := and (ne $from $to) (ne $hadDisks (eq $.Values.store.kind "disk")) }}
{{- if or $entersDatabase $leavesDatabase $stopsAllPods }}
{{- fail (printf "store.kind cannot go from %s to %s in an upgrade, because the new store would lack the revocations. Install a second release, and restore a backup into it; see docs/deploy/kubernetes.md." $from $to) }}
{{- end }}
{{- end }}
{{- end }}
