{{- define "rescind.name" -}}
{{- if contains .Chart.Name .Release.Name }}{{ .Release.Name | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-%s" .Release.Name .Chart.Name | trunc 50 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "rescind.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "rescind.followerSelector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-follower
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "rescind.labels" -}}
{{ include "rescind.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "rescind.serviceAccount" -}}
{{- if .Values.serviceAccount.create }}{{ .Values.serviceAccount.name | default (include "rescind.name" .) }}{{ else }}{{ .Values.serviceAccount.name | default "default" }}{{ end }}
{{- end }}

{{/* Rejects invalid values before anything reaches Kubernetes. */}}
{{- define "rescind.check" -}}
{{- if not .Values.secret.name }}{{ fail "secret.name is empty: set it to a Secret that holds admin.token, and cluster.key or database.url; values.yaml shows how to create one" }}{{ end }}
{{- if not (or .Values.issuers .Values.issuer.url) }}{{ fail "issuers and issuer.url are empty: list the issuers whose tokens you accept, or set issuer.url to issue your own" }}{{ end }}
{{- $inDatabase := eq .Values.store.kind "sql" }}
{{- if not (or .Values.gossip.enabled .Values.nats.url $inDatabase) }}{{ fail "neither gossip.enabled nor nats.url is set: set at least one, so that the nodes can reach each other" }}{{ end }}
{{- range $path := list "http.addr" "grpc.addr" "admin.addr" "node.name" "gossip.bind" "gossip.advertise" "data.dir" }}
{{- $keys := splitList "." $path }}
{{- range $where, $settings := dict "settings" $.Values.settings "followers.settings" $.Values.followers.settings }}
{{- if hasKey (get $settings (first $keys) | default dict) (last $keys) }}{{ fail (printf "%s.%s is managed by the chart: remove it, and see values.yaml for the ports that you can change" $where $path) }}{{ end }}
{{- end }}
{{- end }}
{{- with ((.Values.resources).limits).memory }}
{{- if not (regexMatch "^[0-9]+([KMGT]i|[kMGT])?$" (toString .)) }}{{ fail (printf "resources.limits.memory is %v; use a whole number of Ki, Mi, Gi, M or G" .) }}{{ end }}
{{- end }}
{{- $ports := concat (include "rescind.listeners" . | fromYaml | values) (list .Values.gossip.port .Values.followers.port) | toStrings }}
{{- if ne (len $ports) (len (uniq $ports)) }}{{ fail "two of 8080, grpc.port, admin.port, gossip.port and followers.port are the same: give each listener its own port" }}{{ end }}
{{- if and (eq .Values.store.kind "jetstream") (not .Values.nats.url) }}{{ fail "store.kind is jetstream but nats.url is empty: set it to your JetStream servers" }}{{ end }}
{{- end }}

{{/* The URL scheme of a node with these settings. */}}
{{- define "rescind.scheme" -}}
{{- if dig "http" "tls-cert-file" "" . }}HTTPS{{ else }}HTTP{{ end }}
{{- end }}

{{/* node.yaml: the chart's own settings, overridden by .Values.settings. No address names the namespace, because the
output of "helm template" may be applied to another one. */}}
{{- define "rescind.config" -}}
{{- $c := dict
  "cluster" (dict "key-file" "/etc/rescind/secrets/cluster.key")
  "admin" (dict "token-file" "/etc/rescind/secrets/admin.token")
  "tokens" (dict "issuers" .Values.issuers)
  "store" (dict "kind" .Values.store.kind) }}
{{- if eq .Values.store.kind "jetstream" }}
{{- /* A pod that is killed never comes back as the same member. */}}
{{- $_ := set $c.cluster "forget-after" "2m" }}
{{- $_ := set $c "store" (dict "kind" "jetstream" "replicas" .Values.store.replicas "dangerously-assume-sync" .Values.store.assumeSync) }}
{{- end }}
{{- if and .Values.members (eq .Values.store.kind "disk") (ne (int .Values.replicas) 2) (le (int .Values.replicas) 9) }}
{{- $names := list }}
{{- range $i := until (int .Values.replicas) }}{{ $names = append $names (printf "%s-%d" (include "rescind.name" $) $i) }}{{ end }}
{{- $_ := set $c.cluster "members" $names }}
{{- end }}
{{- if .Values.issuer.url }}
{{- $_ := set $c "issuer" (merge (dict) .Values.issuer (dict "keys-file" "/etc/rescind/secrets/issuer.jwks")) }}
{{- end }}
{{- if .Values.followers.enabled }}
{{- $_ := set $c "follow" (dict "listen" (printf "0.0.0.0:%v" .Values.followers.port)) }}
{{- end }}
{{- if .Values.nats.url }}
{{- $n := dict "url" .Values.nats.url }}
{{- if .Values.nats.credsFile }}{{ $_ := set $n "creds-file" .Values.nats.credsFile }}{{ end }}
{{- $_ := set $c "nats" $n }}
{{- end }}
{{- if .Values.gossip.enabled }}
{{- $_ := set $c "gossip" (dict "bind" (printf "0.0.0.0:%v" .Values.gossip.port) "join" (list (printf "dns+%s-gossip:%v" (include "rescind.name" .) .Values.gossip.port))) }}
{{- end }}
{{- if eq .Values.store.kind "sql" }}
{{- /* The database stores the cluster key, and the members find each other there. */}}
{{- $_ := set $c.store "url-file" "/etc/rescind/secrets/database.url" }}
{{- $_ := unset $c.cluster "key-file" }}
{{- /* Proxies send logouts to the followers, whose writes the stored key would refuse by default. */}}
{{- with $c.follow }}{{ $_ := set . "writes" "logouts" }}{{ end }}
{{- if .Values.gossip.enabled }}
{{- $_ := unset $c.gossip "join" }}
{{- else }}
{{- $_ := set $c "gossip" (dict "off" true) }}
{{- end }}
{{- end }}
{{- mergeOverwrite $c (include "rescind.addresses" . | fromYaml) (deepCopy .Values.settings) | toYaml }}
{{- end }}

{{/* The followers' node.yaml. Followers take the members' settings that decide how a request is answered or logged, so
that both kinds of node answer alike. They take no setting that grants admin rights, and none that names a file of the
members' Secret, except in tokens.issuers. followers.settings overrides them. */}}
{{- define "rescind.followerConfig" -}}
{{- $members := include "rescind.config" . | fromYaml }}
{{- $c := pick $members "tokens" "checks" "log" "tracing" "metrics" "shutdown" }}
{{- /* A follower learns the lifetime from its parent. */}}
{{- $_ := unset $c.tokens "max-lifetime" }}
{{- /* A string names a file of issuers, which the followers' pods may not have. */}}
{{- if kindIs "string" $c.tokens.issuers }}{{ $_ := set $c.tokens "issuers" .Values.issuers }}{{ end }}
{{- range $path := list "cluster.name" "http.trusted-proxies" "http.cors-origins" "http.client-rate" "oauth.resource" "events.email" }}
{{- $keys := splitList "." $path }}
{{- $section := pick (get $members (first $keys) | default dict) (last $keys) }}
{{- if $section }}{{ $c = mergeOverwrite $c (dict (first $keys) $section) }}{{ end }}
{{- end }}
{{- with $members.issuer }}{{ if .url }}
{{- $row := dict "issuer" .url "auth-time" true "types" (list "at+jwt") "sender-constrained" "check" "jwks-url" (printf "%s/.well-known/jwks.json" (trimSuffix "/" .url)) }}
{{- $row = merge $row (pick . "audience" "dpop-nonce") }}
{{- if not .audience }}{{ $_ := set $row "allow-any-audience" true }}{{ end }}
{{- $_ := set $c.tokens "issuers" (append ($c.tokens.issuers | default list) $row) }}
{{- end }}{{ end }}
{{- $own := dict
  "cluster" (dict "follow" (list (printf "%s-parents:%v" (include "rescind.name" .) .Values.followers.port)))
  "follow" (dict "key-file" "/etc/rescind/secrets/follower.key")
  "admin" (dict "token-file" "/etc/rescind/secrets/admin.token") }}
{{- mergeOverwrite $c $own (include "rescind.addresses" . | fromYaml) (deepCopy .Values.followers.settings) | toYaml }}
{{- end }}

{{/* A checksum of a node.yaml, which restarts the pods when it changes. It leaves out the issuers and the names of the
members, which running nodes reload. A node needs a restart to gain or lose the list of members. */}}
{{- define "rescind.checksum" -}}
{{- $c := fromYaml . }}
{{- $_ := unset $c.tokens "issuers" }}
{{- $_ := set $c.cluster "members" (not (empty $c.cluster.members)) }}
{{- toYaml $c | sha256sum }}
{{- end }}

{{/* Every listener for clients, by name. Members and followers have the same. */}}
{{- define "rescind.listeners" -}}
http: 8080
{{- if .Values.grpc.enabled }}
grpc: {{ .Values.grpc.port }}
{{- end }}
{{- if .Values.admin.enabled }}
admin: {{ .Values.admin.port }}
{{- end }}
{{- end }}

{{- define "rescind.addresses" -}}
{{- range $name, $port := include "rescind.listeners" . | fromYaml }}
{{ $name }}: {addr: "0.0.0.0:{{ $port }}"}
{{- end }}
{{- end }}

{{- define "rescind.containerPorts" -}}
{{- range $name, $port := include "rescind.listeners" . | fromYaml }}
- {name: {{ $name }}, containerPort: {{ $port }}}
{{- end }}
{{- end }}

{{- define "rescind.servicePorts" -}}
- {name: http, port: {{ .Values.service.port }}, targetPort: http}
{{- if .Values.grpc.enabled }}
- {name: grpc, port: {{ .Values.grpc.port }}, targetPort: grpc, appProtocol: grpc}
{{- end }}
{{- end }}

{{- define "rescind.clientIngress" -}}
- ports:
    - {port: http}
    {{- if .Values.grpc.enabled }}
    - {port: grpc}
    {{- end }}
  {{- with .Values.networkPolicy.clients }}
  from: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- if .Values.admin.enabled }}
- ports:
    - {port: admin}
  from: {{- .Values.admin.clients | default (list (dict "podSelector" dict)) | toYaml | nindent 4 }}
{{- end }}
{{- end }}

{{- define "rescind.podSecurity" -}}
runAsNonRoot: true
seccompProfile: {type: RuntimeDefault}
fsGroupChangePolicy: OnRootMismatch
{{- if not .Values.openshift }}
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
{{- end }}
{{- end }}

{{/* A quantity of Kubernetes in bytes, or nothing if it has an unusual form. */}}
{{- define "rescind.bytes" -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 }}
{{- $number := regexFind "^[0-9.]+(e[+]?[0-9]+)?" (toString .) }}
{{- $unit := trimPrefix $number (toString .) }}
{{- if and $number (hasKey $units $unit) }}{{ mulf $number (get $units $unit) | int64 }}{{ end }}
{{- end }}
