{{- /* A single node has no other node to recover from. */}}
{{- with and (gt (int .Values.nodes) 1) .Values.lostDirectories }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.Release.Name }}-lost-directories
  labels: {{- include "chronik.labels" $ | nindent 4 }}
data:
  names: {{ join "," . | quote }}
{{- end }}
