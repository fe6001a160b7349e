{{- with $files := include "chronik.applyFiles" . | fromJson }}
{{- $apply := $.Values.apply | default dict }}
{{- $name := print $.Release.Name "-apply" }}
{{- if eq $.Values.backup.run "restore" }}
{{- fail "backup.run=restore: the restore must create the topics itself. Set apply.enabled=false until it has finished." }}
{{- end }}
{{- if and $.Values.acls (not (include "chronik.isSecured" $)) (not (get ($.Values.config | default dict) "authorizer.class.name")) }}
{{- fail "acls: with access=open, the cluster enforces no ACLs." }}
{{- end }}
{{- if gt (len (toJson $files)) 1000000 }}
{{- fail "The cluster files exceed the 1 MB of a ConfigMap. Run chronik apply from your pipeline instead." }}
{{- end }}
{{- $args := list "apply" "--execute" "--set-passwords" }}
{{- range $apply.prune }}{{ $args = append $args (print "--prune=" .) }}{{ end }}
{{- range $apply.allow }}{{ $args = append $args (print "--allow=" .) }}{{ end }}
{{- $data := dict }}
{{- $items := list }}
{{- range $path, $text := $files }}
{{- $key := replace "/" "__" $path }}
{{- $_ := set $data $key $text }}
{{- $items = append $items (dict "key" $key "path" $path) }}
{{- if regexMatch "\\.ya?ml$" $path }}{{ $args = append $args (print "/etc/chronik/apply/" $path) }}{{ end }}
{{- end }}
{{- $resources := $apply.resources | default (fromYaml "{ requests: { cpu: 100m, memory: 512Mi }, limits: { memory: 512Mi } }") }}
{{- $pod := include "chronik.clientPod" (dict "root" $ "name" "apply" "args" $args "resources" $resources "isJob" true) | fromYaml }}
{{- $container := first $pod.spec.containers }}
{{- $wait := mergeOverwrite (deepCopy $container) (dict "name" "wait" "args" (list "cluster" "wait" "--wait-seconds=600")) }}
{{- $sources := list (dict "configMap" (dict "name" $name "items" $items)) }}
{{- with $apply.secret }}
{{- $_ := set $container "envFrom" (list (dict "secretRef" (dict "name" .))) }}
{{- $sources = append $sources (dict "secret" (dict "name" .)) }}
{{- /* A key can't have a slash, so secrets/alice is the key alice. */}}
{{- $nested := list }}
{{- $origins := dict }}
{{- range $.Values.users }}
{{- $path := clean ((. | default dict).passwordFile | default "") }}
{{- $origin := (. | default dict).passwordEnv | default $path }}
{{- if not (isAbs $origin) }}
{{- $earlier := get $origins (base $origin) | default $origin }}
{{- if ne $earlier $origin }}
{{- fail (printf "users: %s and %s would be the same key of apply.secret. Give their files different names." $earlier $origin) }}
{{- end }}
{{- $_ := set $origins (base $origin) $origin }}
{{- end }}
{{- if regexMatch "^[^/.].*/" $path }}{{ $nested = append $nested (dict "key" (base $path) "path" $path) }}{{ end }}
{{- end }}
{{- if $nested }}{{ $sources = append $sources (dict "secret" (dict "name" . "items" (uniq $nested))) }}{{ end }}
{{- end }}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "apply" "mountPath" "/etc/chronik/apply")) }}
{{- $_ := set $pod.spec "volumes" (append $pod.spec.volumes (dict "name" "apply" "projected" (dict "defaultMode" 0440 "sources" $sources))) }}
{{- $_ := set $pod.spec "initContainers" (list $wait) }}
{{- /* With OnFailure, Kubernetes would delete the failed pod, and with it the reason. */}}
{{- $_ := set $pod.spec "restartPolicy" "Never" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "chronik.labels" $ | nindent 4 }}
data: {{- toYaml $data | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "chronik.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 2
  ttlSecondsAfterFinished: 86400
  template: {{- toYaml $pod | nindent 4 }}
{{- end }}
