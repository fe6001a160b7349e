{{- define "chronik.selector" -}}
app.kubernetes.io/name: chronik
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "chronik.labels" -}}
{{ include "chronik.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The domain in which each node has a name, that of its pod. */}}
{{- define "chronik.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* All addresses of a pod. The one for IPv6 takes IPv4 as well, but not on machines that have IPv6 switched off. */}}
{{- define "chronik.everywhere" -}}
{{ ternary "[::]" "0.0.0.0" .Values.ipv6 }}
{{- end }}

{{/* Where clients inside Kubernetes begin. */}}
{{- define "chronik.service" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The names of all nodes, as a list in JSON. */}}
{{- define "chronik.hosts" -}}
{{- $hosts := list -}}
{{- range $node := until (int .Values.nodes) -}}
{{- $hosts = append $hosts (printf "%s-%d.%s" $.Release.Name $node (include "chronik.domain" $)) -}}
{{- end -}}
{{ toJson $hosts }}
{{- end }}

{{/* Empty or "yes". */}}
{{- define "chronik.isSecured" -}}
{{ if eq .Values.access "secured" }}yes{{ end }}
{{- end }}

{{/* Whether the nodes advertise load balancers, which get their addresses first. */}}
{{- define "chronik.hasLoadBalancers" -}}
{{ if and (eq .Values.outside.type "LoadBalancer") .Values.outside.hosts }}yes{{ end }}
{{- end }}

{{/* Whether clients outside have a listener. */}}
{{- define "chronik.isOutside" -}}
{{ if or (eq .Values.outside.type "NodePort") (include "chronik.hasLoadBalancers" .) }}yes{{ end }}
{{- end }}

{{- define "chronik.certificateSecret" -}}
{{ if eq .Values.certificates.from "secret" }}{{ .Values.certificates.secret }}{{ else }}{{ .Release.Name }}-certificate{{ end }}
{{- end }}

{{/* What clients may call a node: { names, addresses } in JSON. */}}
{{- define "chronik.certificateNames" -}}
{{- $names := list "localhost" .Release.Name (printf "%s.%s" .Release.Name .Release.Namespace) (printf "%s.%s.svc" .Release.Name .Release.Namespace) (include "chronik.service" .) -}}
{{- $names = concat $names (include "chronik.hosts" . | fromJsonArray) -}}
{{- $addresses := list "127.0.0.1" -}}
{{- range concat (.Values.outside.hosts | default list) (.Values.certificates.names | default list) -}}
{{- if regexMatch "^[0-9.]+$|:" . -}}{{- $addresses = append $addresses . -}}{{- else -}}{{- $names = append $names . -}}{{- end -}}
{{- end -}}
{{ dict "names" (uniq $names) "addresses" (uniq $addresses) | toJson }}
{{- end }}

{{/* A value as text. Helm reads whole numbers as floats, which would be written as 1e+06. */}}
{{- define "chronik.text" -}}
{{- if kindIs "slice" . -}}
{{- $items := list -}}
{{- range . -}}{{- $items = append $items (include "chronik.text" .) -}}{{- end -}}
{{ join "," $items }}
{{- else if and (kindIs "float64" .) (eq . (floor .)) -}}
{{ int64 . }}
{{- else -}}
{{ . }}
{{- end -}}
{{- end }}

{{/* The settings that all nodes have: those of this chart, and those of `config`, which win. */}}
{{- define "chronik.settings" -}}
{{- $settings := dict "http.api" "all" -}}
{{- if include "chronik.isScalable" . -}}
{{- $_ := set $settings "min.insync.replicas" 2 -}}
{{- /* Three weeks. A rollout ignores the disruption budget, so only this wait keeps it from stopping a node that a majority needs. */}}
{{- $_ := set $settings "chronik.stop.wait.ms" 1814400000 -}}
{{- end -}}
{{- if include "chronik.isSecured" . -}}
{{- $_ := set $settings "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" -}}
{{- $_ := set $settings "super.users" "User:admin;Token:http" -}}
{{- $_ := set $settings "http.encryption" "required" -}}
{{- $_ := set $settings "http.metrics" "rights" -}}
{{- $_ := set $settings "ssl.keystore.location" "/etc/chronik/certificate/tls.crt" -}}
{{- $_ := set $settings "chronik.ssl.key.location" "/etc/chronik/certificate/tls.key" -}}
{{- $_ := set $settings "chronik.cluster.encryption" "required" -}}
{{- end -}}
{{- if .Values.objectStoreSecret -}}
{{- $own := .Values.config | default dict -}}
{{- $isAzure := and (hasKey $own "chronik.azure.account.name") (not (hasKey $own "chronik.azure.client.id")) -}}
{{- $_ := set $settings (ternary "chronik.azure.credentials.file" "chronik.s3.credentials.file" $isAzure) "/etc/chronik/object-store/credentials" -}}
{{- end -}}
{{- $config := .Values.config | default dict -}}
{{- $settings = mergeOverwrite $settings $config -}}
{{- if and (include "chronik.isSecured" .) (get $config "super.users") -}}
{{- /* Without the chart's own two, no command in the pods would work, nor the backup. */}}
{{- $_ := set $settings "super.users" (printf "User:admin;Token:http;%s" (get $config "super.users")) -}}
{{- end -}}
{{ toJson $settings }}
{{- end }}

{{/* Whether /metrics of a secured cluster requires authentication, which `config` may turn off. */}}
{{- define "chronik.guardsMetrics" -}}
{{ if and (include "chronik.isSecured" .) (eq (get (include "chronik.settings" . | fromJson) "http.metrics") "rights") }}yes{{ end }}
{{- end }}

{{/* A node that is told to stop first waits until the others can do without it. */}}
{{- define "chronik.graceSeconds" -}}
{{ add 30 (div (int64 (get (include "chronik.settings" . | fromJson) "chronik.stop.wait.ms" | default 0)) 1000) }}
{{- end }}

{{- define "chronik.spread" -}}
{{ if eq . "required" }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
{{- end }}

{{/*
Adds `spread.machines` to the value `affinity`. A spread constraint is not enough: a hard one needs the number of nodes, and the scheduler
ignores all soft ones on a machine that lacks the label of one of them, as machines without a zone do.
*/}}
{{- define "chronik.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) -}}
{{- $anti := get $affinity "podAntiAffinity" | default dict -}}
{{- $key := printf "%sDuringSchedulingIgnoredDuringExecution" .Values.spread.machines -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "chronik.selector" . | fromYaml)) -}}
{{- if eq .Values.spread.machines "preferred" -}}
{{- $term = dict "weight" 100 "podAffinityTerm" $term -}}
{{- end -}}
{{- $_ := set $anti $key (append (get $anti $key | default list) $term) -}}
{{- $_ := set $affinity "podAntiAffinity" $anti -}}
{{ toYaml $affinity }}
{{- end }}

{{/* OpenShift assigns the user and group ids of a namespace, and refuses pods that name others. */}}
{{- define "chronik.podSecurityContext" -}}
{{- $context := .Values.podSecurityContext | default dict -}}
{{ toYaml (ternary (omit $context "runAsUser" "runAsGroup" "fsGroup") $context (.Values.openshift | default false)) }}
{{- end }}

{{/* How commands of `chronik` find the cluster, in every pod. */}}
{{- define "chronik.commandVariables" -}}
- name: CHRONIK_BOOTSTRAP
  value: {{ include "chronik.service" . }}:9092
- name: CHRONIK_CLUSTER_HTTP
  valueFrom:
    configMapKeyRef:
      name: {{ .Release.Name }}-nodes
      key: http
{{- if include "chronik.isSecured" . }}
- name: CHRONIK_COMMAND_CONFIG
  value: /etc/chronik/secrets/admin.properties
# For the node as well.
- name: CHRONIK_HTTP_TOKEN_FILE
  value: /etc/chronik/secrets/http-token
{{- end }}
{{- end }}

{{/* A node refuses the settings of a kind of store that it does not use. If only the backup uses that kind, only the backup's pod gets them. */}}
{{- define "chronik.nodeStoreVariables" -}}
{{- $settings := include "chronik.settings" . | fromJson -}}
{{- range $kind := list "s3" "azure" -}}
{{- $scheme := printf "%s://" $kind -}}
{{- $isUsed := or (hasPrefix $scheme (get $settings "chronik.object.store")) (hasPrefix $scheme (get $settings "chronik.iceberg.warehouse")) -}}
{{- if and (hasPrefix $scheme ($.Values.backup.store | default "")) (not $isUsed) -}}
{{- range $name := keys $settings -}}
{{- if hasPrefix (printf "chronik.%s." $kind) $name }}{{ $_ := unset $settings $name }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{ include "chronik.storeVariables" $settings }}
{{- end }}

{{/* Takes settings, and gives those of the object store as environment variables. */}}
{{- define "chronik.storeVariables" -}}
{{- range $name, $value := . }}
{{- if include "chronik.isOfStore" $name }}
- name: {{ $name | replace "." "_" | upper }}
  value: {{ include "chronik.text" $value | replace "$(" "$$(" | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* Whether a setting is one of the object store, which "chronik backup" must know, too. */}}
{{- define "chronik.isOfStore" -}}
{{ if or (hasPrefix "chronik.s3." .) (hasPrefix "chronik.azure." .) (eq . "chronik.object.store") }}yes{{ end }}
{{- end }}

{{- define "chronik.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "chronik.secretMounts" -}}
{{- if include "chronik.isScalable" . }}
- name: secrets
  mountPath: /etc/chronik/secrets
{{- end }}
{{- if include "chronik.isSecured" . }}
- name: certificate
  mountPath: /etc/chronik/certificate
{{- end }}
{{- if .Values.objectStoreSecret }}
- name: object-store
  mountPath: /etc/chronik/object-store
{{- end }}
{{- end }}

{{- define "chronik.secretVolumes" -}}
{{- if include "chronik.isScalable" . }}
- name: secrets
  secret:
    secretName: {{ .Release.Name }}-secrets
    defaultMode: 0440
{{- end }}
{{- if include "chronik.isSecured" . }}
- name: certificate
  secret:
    secretName: {{ include "chronik.certificateSecret" . }}
    defaultMode: 0440
{{- end }}
{{- with .Values.objectStoreSecret }}
- name: object-store
  secret:
    secretName: {{ . }}
    defaultMode: 0440
{{- end }}
{{- end }}

{{/* A file from outside the chart: (list $ NAME). A checkout links to it in files/. npm packs no links, so a package has a copy in packed/. */}}
{{- define "chronik.file" -}}
{{- $files := (first .).Files }}
{{- $name := last . }}
{{- $files.Get (print "files/" $name) | default ($files.Get (print "packed/" $name)) | required (print "the chart lacks files/" $name "; copy it from a checkout with cp -rL, or use a packaged chart") }}
{{- end }}
