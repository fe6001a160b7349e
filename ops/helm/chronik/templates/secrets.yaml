{{- define "chronik.adminFile" -}}
security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location=/etc/chronik/certificate/ca.crt
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="{{ . }}";
{{ end }}
{{- $secured := include "chronik.isSecured" . }}
{{- $name := printf "%s-secrets" .Release.Name }}
{{- $made := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
{{- /* What is there stays part of the release while access is open: the cluster goes on knowing the administrator by this password, and
Helm 3 takes nothing up again when it goes back to an older revision. */}}
{{- if and (eq .Values.secrets "helm") (include "chronik.isScalable" .) }}
{{- include "chronik.checkSecrets" . }}
{{- $password := randAlphaNum 40 }}
# What all nodes share. All Secrets stay when the release is uninstalled, as the disks do.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  cluster-secret: {{ get $made "cluster-secret" | default (randAlphaNum 48 | b64enc) }}
  {{- if or $secured (get $made "first-user") }}
  http-token: {{ get $made "http-token" | default (randAlphaNum 48 | b64enc) }}
  {{- if get $made "first-user" }}
  first-user: {{ get $made "first-user" }}
  admin.properties: {{ get $made "admin.properties" }}
  {{- else }}
  first-user: {{ printf "admin:%s" $password | b64enc }}
  admin.properties: {{ include "chronik.adminFile" $password | b64enc }}
  {{- end }}
  {{- end }}
{{- $authorityName := printf "%s-authority" .Release.Name }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace $authorityName).data }}
{{- if and (eq .Values.certificates.from "helm") (or $secured $kept) }}
{{- $authority := "" }}
{{- if $kept }}
{{- $authority = buildCustomCert (get $kept "tls.crt") (get $kept "tls.key") }}
{{- else }}
{{- $authority = genCA (printf "%s authority" .Release.Name) 3650 }}
{{- end }}
{{- $called := include "chronik.certificateNames" . | fromJson }}
{{- $certificate := genSignedCert .Release.Name $called.addresses $called.names 730 $authority }}
---
# Signs the certificates of the nodes, which don't see it.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $authorityName }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  tls.crt: {{ $authority.Cert | b64enc }}
  tls.key: {{ $authority.Key | b64enc }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "chronik.certificateSecret" . }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  tls.crt: {{ $certificate.Cert | b64enc }}
  tls.key: {{ $certificate.Key | b64enc }}
  ca.crt: {{ $authority.Cert | b64enc }}
{{- end }}
{{- end }}
