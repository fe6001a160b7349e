{{- $founders := include "chronik.founders" . }}
{{- $peers := list }}
{{- range $node := until (int $founders) }}
{{- $peers = append $peers (printf "%d@%s-%d.%s:9192" $node $.Release.Name $node (include "chronik.domain" $)) }}
{{- end }}
{{- $name := printf "%s-founders" .Release.Name }}
# The pods that founded the cluster. Like the volumes, this record outlives the release.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
{{- if or (not (include "chronik.canLookUp" .)) (lookup "v1" "ConfigMap" .Release.Namespace $name).immutable }}
# The chart can't check the founders without lookups, so Kubernetes does. If it rejects a change, set the value `founders` to the old number.
immutable: true
{{- end }}
data:
  founders: {{ quote $founders }}
  peers: {{ join "," $peers | quote }}
---
{{- $seeds := include "chronik.hosts" . | fromJsonArray | chunk 7 | first }}
{{- $scheme := ternary "https://" "http://" (eq .Values.access "secured") }}
# Everything that changes with the number of nodes. A container reads it when it starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "chronik.labels" . | nindent 4 }}
data:
  founding: {{ include "chronik.founding" . }}
  join: {{ join ":9192," $seeds }}:9192
  http: {{ $scheme }}{{ join (printf ":6092,%s" $scheme) (prepend $seeds "127.0.0.1") }}:6092
  {{- range $node, $file := include "chronik.nodeFiles" . | fromJsonArray }}
  node-{{ $node }}.toml: {{ toJson $file }}
  {{- end }}
