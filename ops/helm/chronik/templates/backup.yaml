{{- $backup := .Values.backup }}
{{- $args := list $backup.run (print "--name=" $backup.name) }}
{{- with $backup.store }}{{ $args = append $args (print "--store=" .) }}{{ end }}
{{- if $backup.keySecret }}{{ $args = append $args "--key-file=/etc/chronik/backup/key" }}{{ end }}
{{- if eq $backup.run "backup" }}{{ $args = append $args (print "--keep=" (int $backup.keep)) }}{{ end }}
{{- /* The password in the chart's Secret is the current one, and a new release generates its own. */}}
{{- if eq $backup.run "restore" }}{{ $args = append $args "--keep-password" }}{{ end }}
{{- $args = concat $args ($backup.args | default list) }}
{{- $env := include "chronik.storeVariables" (include "chronik.settings" . | fromJson) | trim }}
{{- $resources := fromYaml "{ requests: { cpu: 100m, memory: 512Mi }, limits: { memory: 512Mi } }" }}
{{- $pod := dict "root" . "name" $backup.run "args" $args "env" $env "resources" $resources "secret" $backup.keySecret "secretFolder" "backup" }}
{{- if eq $backup.run "backup" }}
{{ include "chronik.clientDeployment" $pod }}
{{- else if eq $backup.run "restore" }}
{{- $template := include "chronik.clientPod" (set $pod "isJob" true) }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job is immutable, so another template needs another name.
  name: {{ .Release.Name }}-restore-{{ sha256sum $template | trunc 6 }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
spec:
  template: {{- $template | nindent 4 }}
{{- end }}
