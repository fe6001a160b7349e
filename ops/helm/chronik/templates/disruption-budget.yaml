{{- if gt (int .Values.nodes) 1 }}
# A single node has none, since it would keep its machine from ever being drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
spec:
  # Whatever the default replication factor is, any two pods may be the majority of some partition.
  maxUnavailable: 1
  # A pod that is not ready may still vote, so it is evicted only while all others are ready.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
{{- end }}
