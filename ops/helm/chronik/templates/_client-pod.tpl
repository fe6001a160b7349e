{{/* Takes the root context and the name of a client pod: backup, restore, link, iceberg or apply. */}}
{{- define "chronik.clientSelector" -}}
app.kubernetes.io/name: chronik-{{ last . }}
app.kubernetes.io/instance: {{ (first .).Release.Name }}
{{- end }}

{{/*
The template of a pod that runs one `chronik` command as the cluster's administrator. Takes { root, name, args, resources } and optionally
`env` (YAML), `secret` (mounted at /etc/chronik/NAME, or at /etc/chronik/`secretFolder`), `image` and `isJob`.
*/}}
{{- define "chronik.clientPod" -}}
{{- $values := .root.Values -}}
{{- $folder := .secretFolder | default .name -}}
metadata:
  labels: {{- include "chronik.clientSelector" (list .root .name) | nindent 4 }}
    {{- if and (has .name (list "backup" "restore")) (hasKey ($values.config | default dict) "chronik.azure.client.id") }}
    azure.workload.identity/use: "true"
    {{- end }}
spec:
  serviceAccountName: {{ $values.serviceAccount.name | default .root.Release.Name }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with $values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if .isJob }}
  restartPolicy: OnFailure
  {{- end }}
  securityContext: {{- include "chronik.podSecurityContext" .root | nindent 4 }}
  containers:
    - name: {{ .name }}
      image: {{ .image | default (include "chronik.image" .root) }}
      imagePullPolicy: {{ $values.image.pullPolicy }}
      args:
        {{- range .args }}
        - {{ quote . }}
        {{- end }}
        {{- if not .isJob }}
        - --metrics={{ include "chronik.everywhere" .root }}:9100
      ports:
        - name: metrics
          containerPort: 9100
      {{- end }}
      env:
        {{- include "chronik.commandVariables" .root | nindent 8 }}
        {{- with .env }}
        {{- nindent 8 . }}
        {{- end }}
        {{- with $values.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      resources: {{- toYaml .resources | nindent 8 }}
      securityContext: {{- toYaml $values.securityContext | nindent 8 }}
      volumeMounts:
        - name: tmp
          mountPath: /tmp
        {{- with include "chronik.secretMounts" .root | trim }}
        {{- nindent 8 . }}
        {{- end }}
        {{- if .secret }}
        - name: {{ $folder }}
          mountPath: /etc/chronik/{{ $folder }}
        {{- end }}
        {{- with $values.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: tmp
      emptyDir: {}
    {{- with include "chronik.secretVolumes" .root | trim }}
    {{- nindent 4 . }}
    {{- end }}
    {{- with .secret }}
    - name: {{ $folder }}
      secret:
        secretName: {{ quote . }}
        defaultMode: 0440
    {{- end }}
    {{- with $values.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* Takes what "chronik.clientPod" takes, and keeps one such pod running, or `replicas` of them. */}}
{{- define "chronik.clientDeployment" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .root.Release.Name }}-{{ .name }}
  labels: {{- include "chronik.labels" .root | nindent 4 }}
spec:
  replicas: {{ .replicas | default 1 }}
  {{- if not .replicas }}
  # Two at a time would write the same copy.
  strategy:
    type: Recreate
  {{- end }}
  selector:
    matchLabels: {{- include "chronik.clientSelector" (list .root .name) | nindent 6 }}
  template: {{- include "chronik.clientPod" . | nindent 4 }}
{{- end }}

{{/* The names of the client pods that this release runs, as a list in JSON. */}}
{{- define "chronik.clientPods" -}}
{{- $link := ternary "link" "none" ((.Values.link).enabled | default false) -}}
{{- $iceberg := ternary "iceberg" "none" ((.Values.iceberg).enabled | default false) -}}
{{- $push := ternary "push" "none" ((.Values.push).enabled | default false) -}}
{{- $apply := ternary "none" "apply" (empty (include "chronik.applyFiles" . | fromJson)) -}}
{{ without (list .Values.backup.run $link $iceberg $push $apply) "none" | toJson }}
{{- end }}

{{/* The writer needs DuckDB, which the default image lacks. */}}
{{- define "chronik.icebergImage" -}}
{{ .Values.iceberg.image | default (print (include "chronik.image" .) "-sql") }}
{{- end }}
