{{/* Refuses an upgrade whose pods would not find the running release's revocations. Such pods either fail, or become
ready with an empty list, which logs everybody out and has no bans.

lookup finds nothing under "helm template", and "helm rollback" renders nothing, so neither is checked. */}}
{{- define "rescind.checkStore" -}}
{{- $name := include "rescind.name" . }}
{{- $namespace := .Release.Namespace }}
{{- with lookup "v1" "ConfigMap" $namespace $name }}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $workload := $set | default (lookup "apps/v1" "Deployment" $namespace $name) }}
{{- $newPod := (include "rescind.memberPod" $ | fromYaml).spec }}
{{- /* The workload is missing if the operator has deleted it, as rescind.checkVolumes advises. */}}
{{- $oldPod := dig "spec" "template" "spec" $newPod $workload }}
{{- $oldMember := dict "namespace" $namespace "pod" $oldPod "config" (get .data "node.yaml" | fromYaml) }}
{{- $newMember := dict "namespace" $namespace "pod" $newPod "config" (include "rescind.config" $ | fromYaml) }}
{{- $old := include "rescind.listPlace" $oldMember | fromYaml }}
{{- $new := include "rescind.listPlace" $newMember | fromYaml }}
{{- $cure := "See 'What an upgrade cannot change' in docs/server/kubernetes.md." }}

{{- /* Members with a database fetch a list only from members in memory. Between a StatefulSet and a Deployment there
is no rolling update, so all old pods stop at once. A StatefulSet also stops its only pod before it starts the next. */}}
{{- $from := get $old "store.kind" }}
{{- $to := get $new "store.kind" }}
{{- $keepsSeeds := ne $.Values.store.kind "sql" }}
{{- $takesOver := and (eq $from "memory") $keepsSeeds }}
{{- $crossesDatabase := and (ne (eq $from "sql") (eq $to "sql")) (not $takesOver) }}
{{- $hadDisks := empty $workload | ternary (eq $from "disk") (not (empty $set)) }}
{{- $changesWorkload := ne $hadDisks (eq $.Values.store.kind "disk") }}
{{- $fewestPods := min $.Values.replicas (dig "spec" "replicas" $.Values.replicas $set) }}
{{- $movesOnlyPod := and $hadDisks (ne $from $to) (eq $fewestPods 1) }}
{{- $stopsAllPods := or $changesWorkload $movesOnlyPod }}
{{- $outlivesPods := and (eq $from $to) (has $to (list "sql" "jetstream")) }}
{{- if or $crossesDatabase (and $stopsAllPods (not $outlivesPods)) }}
{{- $named := eq $from $to | ternary $.Values.store.kind $to }}
{{- fail (printf "store.kind cannot go from %s to %s in an upgrade, because the new store would lack the revocations. %s" $from $named $cure) }}
{{- end }}

{{- $fixed := list "cluster.name" }}
{{- if and (eq $from $to) (eq $to "jetstream") }}{{ $fixed = concat $fixed (list "store.stream" "store.domain") }}{{ end }}
{{- if and (eq $from $to) (eq $to "disk") }}{{ $fixed = append $fixed "data.dir" }}{{ end }}
{{- range $fixed }}
{{- if ne (get $old .) (get $new .) }}
{{- fail (printf "%s cannot go from %q to %q in an upgrade, because the revocations are stored under the old value. %s" . (get $old .) (get $new .) $cure) }}
{{- end }}
{{- end }}

{{- if and $old.database $new.database (ne $old.database $new.database) }}
{{- fail (print "the new database URL names another server, database or schema, which may lack the revocations. If it leads to the same tables, put it into the present Secret first. " $cure) }}
{{- end }}
{{- if and $old.key $new.key (ne $old.key $new.key) }}
{{- fail (print "the new cluster key cannot read the stored revocations. Keep the present key, or change it with 'rescind keys cluster'. " $cure) }}
{{- end }}
{{- if and $old.givesKey (not $new.givesKey) }}
{{- fail (print "the stored revocations need the present cluster key. Keep settings.cluster.key-file, or the variable that gives the key. " $cure) }}
{{- end }}

{{- $oldIssuers := dig "tokens" "issuers" list $oldMember.config }}
{{- if kindIs "slice" $oldIssuers }}
{{- include "rescind.checkIssuers" (dict "old" $oldIssuers "new" $.Values.issuers "cure" $cure) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses to rename an issuer without an alias. Tokens that have no iss would still fit its keys, but not its
revocations. An entry counts as renamed if a new name has taken over one of its key files. */}}
{{- define "rescind.checkIssuers" -}}
{{- $oldNames := list }}
{{- range .old }}{{ $oldNames = append $oldNames .issuer }}{{ end }}
{{- $newNames := list }}
{{- range .new }}{{ $newNames = concat $newNames (list .issuer) (get . "issuer-aliases" | toStrings) }}{{ end }}

{{- range $old := .old }}
{{- range $new := $.new }}
{{- $isReplaced := and (not (has $old.issuer $newNames)) (not (has $new.issuer $oldNames)) }}
{{- range list "hs256-secret-file" "jwks-file" "decryption-keys-file" }}
{{- if and $isReplaced (get $old .) (eq (get $old .) (get $new .)) }}
{{- fail (printf "the revocations are stored under the issuer %q, so add that name to issuer-aliases. %s" $old.issuer $.cure) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses a change of the volumes' template. Kubernetes would refuse it too, but only halfway through the upgrade. */}}
{{- define "rescind.checkVolumes" -}}
{{- $name := include "rescind.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $set (eq .Values.store.kind "disk") }}
{{- $claim := (first $set.spec.volumeClaimTemplates).spec }}
{{- $oldSize := include "rescind.bytes" $claim.resources.requests.storage }}
{{- $newSize := include "rescind.bytes" .Values.store.size }}
{{- $changesSize := and $oldSize $newSize (ne $oldSize $newSize) }}
{{- $changesClass := ne ($claim.storageClassName | default "") (.Values.store.storageClass | default "") }}
{{- if or $changesSize $changesClass }}
{{- fail (printf "store.size and store.storageClass apply only to new volumes, and Kubernetes cannot change them in a StatefulSet. Resize the claims yourself, run 'kubectl -n %s delete statefulset %s --cascade=orphan', which keeps the pods, and upgrade again." .Release.Namespace $name) }}
{{- end }}
{{- end }}
{{- end }}

{{/* A node with a disk and peers starts only with named members, or with a choice of what it does while it is stale. */}}
{{- define "rescind.checkOpenCluster" -}}
{{- $config := include "rescind.config" . | fromYaml }}
{{- $isSettled := or $config.cluster.members (has (dig "checks" "on-stale" "" $config) (list "serve" "reject")) }}
{{- range .Values.extraEnv }}
{{- if has .name (list "RESCIND_CHECKS_ON_STALE" "RESCIND_CLUSTER_MEMBERS") }}{{ $isSettled = true }}{{ end }}
{{- end }}
{{- if and (eq $config.store.kind "disk") (not $isSettled) }}
{{- fail "a cluster with disks needs named members: set members=true and replicas to 1, or 3 to 9. For an open cluster, set settings.checks.on-stale to serve or reject. See docs/server/disks.md#review-the-defaults" }}
{{- end }}
{{- end }}
