{{/* Refuses values that hold a secret. They would stand in a ConfigMap, an annotation or a pod's spec, which many more
people can read than a Secret. No message repeats a value. */}}
{{- define "rescind.checkSecrets" -}}
{{- include "rescind.refuseSecret" (dict "place" "nats.url" "setting" "nats.url" "value" .Values.nats.url) }}
{{- range $where, $settings := dict "settings" .Values.settings "followers.settings" .Values.followers.settings }}
{{- range $name, $section := $settings }}
{{- if kindIs "map" $section }}
{{- range $key, $value := $section }}
{{- $setting := print $name "." $key }}
{{- include "rescind.refuseSecret" (dict "place" (print $where "." $setting) "setting" $setting "value" $value) }}
{{- end }}
{{- else }}
{{- include "rescind.refuseSecret" (dict "place" (print $where "." $name) "setting" $name "value" $section) }}
{{- end }}
{{- end }}
{{- end }}
{{- range .Values.extraEnv }}
{{- if hasPrefix "RESCIND_" .name }}
{{- /* Kubernetes replaces $(NAME) with another variable, which may come from a Secret. */}}
{{- $literal := regexReplaceAll "\\$\\([\\w.-]+\\)@?" (.value | default "" | toString) "" }}
{{- $setting := trimPrefix "RESCIND_" .name | lower | replace "_" "." }}
{{- include "rescind.refuseSecret" (dict "place" (print .name " in extraEnv") "setting" $setting "value" $literal) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Fails if .value is a secret for .setting. .place says where the values have it. */}}
{{- define "rescind.refuseSecret" -}}
{{- $value := .value | default "" | toString }}
{{- if and (eq .setting "nats.url") (contains "@" $value) }}
{{- fail (print .place " holds a login, which would be readable outside a Secret: remove it from the URL, add the password to the Secret of secret.name, and set settings.nats to {user: NAME, password-file: /etc/rescind/secrets/nats.password}; for a token, set token-file") }}
{{- end }}
{{- $hasPassword := regexMatch "(?is)(^|//)[^/:@]*:([^/].*|/([^/].*)?)@|(password|passwd|pwd)\\d?\\s*=\\s*[^&\\s]" (trimPrefix "jdbc:" $value) }}
{{- if and (eq .setting "store.url") $hasPassword }}
{{- fail (print .place " holds a password, which would be readable outside a Secret: remove the setting, and add the URL to the Secret of secret.name as database.url") }}
{{- end }}
{{- if and (eq .setting "follow.key") $value }}
{{- fail (print .place " holds a key, which would be readable outside a Secret: remove the setting, and add the key to the Secret of followers.secret as follower.key") }}
{{- end }}
{{- if and (regexMatch "\\.(key|token|password|secret)$" .setting) $value }}
{{- fail (print .place " holds a secret, which would be readable outside a Secret: remove the setting, add its value to the Secret of secret.name, and set settings." .setting "-file to its path in /etc/rescind/secrets") }}
{{- end }}
{{- end }}
