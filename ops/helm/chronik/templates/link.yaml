{{- $link := .Values.link | default dict }}
{{- if $link.enabled }}
{{- if not (or $link.from $link.secret) }}
{{- fail "link.from: give the bootstrap servers of the source cluster, or a link.secret whose source.properties has bootstrap.servers." }}
{{- end }}
{{- $args := list "link" "start" }}
{{- with $link.from }}{{ $args = append $args (print "--from=" .) }}{{ end }}
{{- if $link.secret }}{{ $args = append $args "--from-config=/etc/chronik/link/source.properties" }}{{ end }}
{{- range $link.topics }}{{ $args = append $args (print "--topic=" .) }}{{ end }}
{{- range $link.exclude }}{{ $args = append $args (print "--exclude=" .) }}{{ end }}
{{- with $link.skip }}{{ $args = append $args (print "--skip=" (join "," .)) }}{{ end }}
{{- with $link.rate }}{{ $args = append $args (print "--rate=" .) }}{{ end }}
{{- with $link.registry }}{{ $args = append $args (print "--from-registry=" .) }}{{ end }}
{{ include "chronik.clientDeployment" (dict "root" . "name" "link" "args" $args "resources" ($link.resources | default dict) "secret" $link.secret) }}
{{- end }}
