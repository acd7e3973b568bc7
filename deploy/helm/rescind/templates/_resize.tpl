{{/* Refuses a change of replicas that cannot work on the running release.

The StatefulSet controller creates added pods and deletes removed pods at once, before the kubelet delivers the new
node.yaml to the others. It restarts a pod only when all pods with higher ordinals are ready. So the pods that stay must
be a majority of the old list, and must take the new list without a restart.

lookup finds nothing under "helm template", and "helm rollback" renders nothing, so neither is checked. */}}
{{- define "rescind.checkResize" -}}
{{- $name := include "rescind.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $map := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $listedByChart := not (dig "cluster" "members" nil .Values.settings) }}
{{- if and $map $listedByChart (eq .Values.store.kind "disk") }}
{{- $old := (get $map.data "node.yaml" | fromYaml).cluster }}
{{- $new := (include "rescind.config" . | fromYaml).cluster }}
{{- /* "kubectl scale" changes the StatefulSet, but not the list. */}}
{{- $from := $old.members | default list | len | default (int ($set.spec).replicas) }}
{{- $to := int .Values.replicas }}
{{- $cannot := printf "replicas cannot go from %d to %d in this upgrade" $from $to }}
{{- $restart := printf "restart all members together (kubectl -n %s delete pod -l app.kubernetes.io/name=%s,app.kubernetes.io/instance=%s)" .Release.Namespace .Chart.Name .Release.Name }}
{{- $majority := add1 (div $from 2) }}
{{- if or (eq $from $to) (eq $from 0) (not (or $old.members $new.members)) }}
{{- else if not $old.members }}
{{- fail (printf "%s, because the running pods have no member list. First upgrade with replicas=%d and members=false, with settings.checks.on-stale=serve, and wait until all pods are ready. Then upgrade with members=true, and %s." $cannot $to $restart) }}
{{- else if or (not $new.members) (eq $to 1) }}
{{- fail (printf "%s, because a running member list can only change to 3 to 9 names. To run without a list and its majority guarantees, first upgrade with replicas=%d and members=false, with settings.checks.on-stale=serve, %s, and wait until they are ready. Then change replicas." $cannot $from $restart) }}
{{- else if not (dig "annotations" "rescind/reloads-members" "" $map.metadata) }}
{{- fail (printf "%s, because the running pods cannot reload their member list. First upgrade the chart and the image with replicas=%d, and wait for the rollout. Then change replicas." $cannot $from) }}
{{- else if or $old.bootstrap $new.bootstrap }}
{{- fail (printf "%s, because added pods could bootstrap a second cluster. First remove settings.cluster.bootstrap and upgrade with replicas=%d. Then change replicas." $cannot $from) }}
{{- else if and (eq $from 1) (ne $to 3) }}
{{- fail (printf "%s, because a single member can only grow to three. First upgrade with replicas=3, and wait until all pods are ready." $cannot) }}
{{- else if lt $to $majority }}
{{- fail (printf "%s, because the remaining pods would not be a majority. First upgrade with replicas=%d, and wait until 'rescind members' shows only that list. Then continue." $cannot $majority) }}
{{- end }}
{{- end }}
{{- end }}
