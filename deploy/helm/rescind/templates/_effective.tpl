{{/* These templates find out what a member would read. Each takes a dict with the member's namespace, config (its
node.yaml) and pod (its pod's spec). The result is empty if the chart cannot tell. */}}

{{/* Where the member looks for its list, as YAML. The entries "database" and "key" must never be printed. */}}
{{- define "rescind.listPlace" -}}
{{- $s := include "rescind.effectiveSettings" . | fromYaml }}
{{- $name := get $s "cluster.name" | default "rescind" }}
{{- $url := get $s "store.url" | default (include "rescind.secretFile" (set . "path" (get $s "store.url-file"))) }}
{{- $keys := get $s "cluster.key" | default (include "rescind.secretFile" (set . "path" (get $s "cluster.key-file"))) }}
store.kind: {{ get $s "store.kind" | quote }}
cluster.name: {{ quote $name }}
store.stream: {{ get $s "store.stream" | default (print "rescind-log-" $name) | quote }}
store.domain: {{ get $s "store.domain" | quote }}
data.dir: {{ get $s "data.dir" | default "/data" | clean | quote }}
database: {{ include "rescind.databaseOf" $url | quote }}
givesKey: {{ or (get $s "cluster.key") (get $s "cluster.key-file") | empty | not }}
{{- /* A change of the cluster key keeps the first key of the file. */}}
key: {{ regexFind "[A-Za-z0-9+/]{43}" $keys | quote }}
{{- end }}

{{/* The settings that rescind.listPlace needs, as YAML. A variable overrides node.yaml. */}}
{{- define "rescind.effectiveSettings" -}}
{{- $ofCluster := list "cluster.name" "cluster.key" "cluster.key-file" }}
{{- $ofStore := list "store.kind" "store.url" "store.url-file" "store.stream" "store.domain" "data.dir" }}
{{- range $setting := concat $ofCluster $ofStore }}
{{- $path := splitList "." $setting }}
{{- $value := get (get $.config (first $path) | default dict) (last $path) }}
{{- $variable := print "RESCIND_" ($setting | upper | replace "." "_" | replace "-" "_") }}
{{- range (first $.pod.containers).env }}
{{- if eq .name $variable }}
{{- $value = .value | default $value }}
{{- with (.valueFrom).secretKeyRef }}
{{- $value = lookup "v1" "Secret" $.namespace .name | dig "data" .key "" | b64dec }}
{{- end }}
{{- with (.valueFrom).configMapKeyRef }}
{{- $value = lookup "v1" "ConfigMap" $.namespace .name | dig "data" .key "" }}
{{- end }}
{{- end }}
{{- end }}
{{ $setting }}: {{ $value | default "" | toString | trim | quote }}
{{- end }}
{{- end }}

{{/* The content of the file at .path, if a Secret supplies it. */}}
{{- define "rescind.secretFile" -}}
{{- $secrets := dict }}
{{- range .pod.volumes }}{{ $_ := set $secrets .name .secret }}{{ end }}
{{- range $mount := (first .pod.containers).volumeMounts }}
{{- $directory := print (clean $mount.mountPath) "/" }}
{{- $secret := get $secrets $mount.name }}
{{- if and $secret (hasPrefix $directory (print $.path "/")) }}
{{- $file := $mount.subPath | default (trimPrefix $directory $.path) }}
{{- $key := $file }}
{{- range $secret.items }}{{ if eq .path $file }}{{ $key = .key }}{{ end }}{{ end }}
{{- lookup "v1" "Secret" $.namespace $secret.secretName | dig "data" $key "" | b64dec | trim }}
{{- end }}
{{- end }}
{{- end }}

{{/* The parts of a database's URL that choose the tables: the server, the name and the schema. It takes the URL. */}}
{{- define "rescind.databaseOf" -}}
{{- $address := regexReplaceAll "^.*(@|://)" (splitList "?" . | first) "" }}
{{- regexReplaceAll ":(5432|3306)/" $address "/" }}
{{- $withoutDefaultPort := regexReplaceAll "\\bport=(5432|3306)\\b" . "" }}
{{- regexFindAll "(?i)(host|port|sock|socket|socketPath|dbname|schema|search_path)(=|%3D)[^&]*" $withoutDefaultPort -1 | sortAlpha | join "&" }}
{{- end }}
