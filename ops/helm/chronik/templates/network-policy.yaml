{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "chronik.selector" . | nindent 14 }}
    - ports:
        {{- range include "chronik.shardPorts" (list . "kafka" 9092) | fromJsonArray }}
        - port: {{ .name }}
        {{- end }}
        - port: http
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
        {{- range include "chronik.clientPods" $ | fromJsonArray }}
        - podSelector:
            matchLabels: {{- include "chronik.clientSelector" (list $ .) | nindent 14 }}
        {{- end }}
      {{- end }}
    {{- if include "chronik.isOutside" . }}
    - ports:
        {{- range include "chronik.outsidePorts" . | fromJsonArray }}
        - port: {{ .name }}
        {{- end }}
    {{- end }}
{{- end }}
