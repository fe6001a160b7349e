{{- $iceberg := .Values.iceberg | default dict }}
{{- if $iceberg.enabled }}
{{- $settings := include "chronik.settings" . | fromJson }}
{{- $warehouse := get $settings "chronik.iceberg.warehouse" }}
{{- if not $warehouse }}
{{- fail "iceberg.enabled: the tables need a warehouse. Set chronik.iceberg.warehouse in the value config, such as s3://bucket/prefix." }}
{{- end }}
{{- if not (hasPrefix "s3://" $warehouse) }}
{{- $path := print (trimPrefix "file://" $warehouse) "/" }}
{{- $isShared := false }}
{{- range .Values.volumeMounts }}{{ if hasPrefix (print (trimSuffix "/" .mountPath) "/") $path }}{{ $isShared = true }}{{ end }}{{ end }}
{{- if not $isShared }}
{{- fail (printf "chronik.iceberg.warehouse: the nodes and the writer must share %s. Mount a ReadWriteMany volume there with volumes and volumeMounts, or use s3://bucket/prefix." $warehouse) }}
{{- end }}
{{- end }}
{{- $args := list "iceberg" "run" "--scratch-dir=/tmp" }}
{{- $pod := dict "root" . "name" "iceberg" "args" $args "image" (include "chronik.icebergImage" .) "replicas" (int ($iceberg.writers | default 1)) }}
{{- $_ := set $pod "env" (include "chronik.storeVariables" $settings | trim) }}
{{ include "chronik.clientDeployment" (set $pod "resources" ($iceberg.resources | default dict)) }}
{{- end }}
