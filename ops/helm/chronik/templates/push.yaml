{{- $push := .Values.push | default dict }}
{{- if $push.enabled }}
{{- if not $push.secret }}
{{- fail "push.secret: give a Secret with the key push.yaml, and a key for each of its secret files." }}
{{- end }}
{{- $args := list "push" "run" "--file=/etc/chronik/push/push.yaml" }}
{{- $pod := dict "root" . "name" "push" "args" $args "secret" $push.secret "replicas" (int ($push.replicas | default 1)) }}
{{ include "chronik.clientDeployment" (set $pod "resources" ($push.resources | default dict)) }}
{{- end }}
