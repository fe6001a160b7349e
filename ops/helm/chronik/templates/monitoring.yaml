{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $.Release.Name }}
  labels: {{- mergeOverwrite (include "chronik.labels" $ | fromYaml) (.labels | default dict) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "chronik.selector" $ | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      {{- if include "chronik.isSecured" $ }}
      scheme: https
      tlsConfig:
        serverName: {{ include "chronik.service" $ }}
        ca:
          secret:
            name: {{ include "chronik.certificateSecret" $ }}
            key: ca.crt
      {{- end }}
      {{- if .basicAuthSecret }}
      basicAuth:
        username: { name: {{ quote .basicAuthSecret }}, key: username }
        password: { name: {{ quote .basicAuthSecret }}, key: password }
      {{- else if include "chronik.guardsMetrics" $ }}
      {{- fail "monitoring.serviceMonitor.basicAuthSecret: /metrics requires authentication. Name a Secret with the username and password of a user that has only Describe ACLs (docs/operations/kubernetes.md, Metrics)." }}
      {{- end }}
      relabelings:
        # The alert rules know clusters by jobs of such names, and nodes keep theirs when they get other addresses.
        - targetLabel: job
          replacement: chronik-{{ $.Release.Namespace }}-{{ $.Release.Name }}
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- $labels := .labels | default dict }}
{{- range without (include "chronik.clientPods" $ | fromJsonArray) "restore" "apply" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $.Release.Name }}-{{ . }}
  labels: {{- mergeOverwrite (include "chronik.labels" $ | fromYaml) $labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "chronik.clientSelector" (list $ .) | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        # The alert rules take a job that begins with "chronik" for a cluster.
        - targetLabel: job
          replacement: {{ . }}-{{ $.Release.Namespace }}-{{ $.Release.Name }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.rules }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $.Release.Name }}
  labels: {{- mergeOverwrite (include "chronik.labels" $ | fromYaml) (.labels | default dict) | toYaml | nindent 4 }}
spec: {{- include "chronik.file" (list $ "alerts.yaml") | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.Release.Name }}-dashboard
  labels: {{- mergeOverwrite (include "chronik.labels" $ | fromYaml) (.labels | default dict) | toYaml | nindent 4 }}
data:
  chronik.json: {{ include "chronik.file" (list $ "dashboard.json") | toJson }}
{{- end }}
{{- end }}
