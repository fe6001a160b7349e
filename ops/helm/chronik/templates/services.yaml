# A StatefulSet must have one.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "chronik.selector" . | nindent 4 }}
  ports: {{- include "chronik.insidePorts" $ | nindent 4 }}
{{- range $node := until (int .Values.nodes) }}
---
# Gives each node an address that stays, also before it is ready: the nodes find each other by it, and one that catches up may lead
# partitions. The address of a pod changes with each start, and many name servers tell the one before for half a minute or longer.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $node }}
  labels: {{- include "chronik.labels" $ | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "chronik.selector" $ | nindent 4 }}
    apps.kubernetes.io/pod-index: {{ $node | quote }}
  ports: {{- include "chronik.insidePorts" $ | nindent 4 }}
{{- end }}
---
# Where clients inside Kubernetes begin.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
spec:
  selector: {{- include "chronik.selector" . | nindent 4 }}
  ports:
    - name: kafka
      port: 9092
    - name: http
      port: 6092
{{- if ne .Values.outside.type "none" }}
{{- $isBalanced := eq .Values.outside.type "LoadBalancer" }}
{{- range $node := until (int (max .Values.nodes (ternary .Values.outside.loadBalancers 0 $isBalanced))) }}
{{- $host := "" }}
{{- if and $isBalanced (lt $node (len ($.Values.outside.hosts | default list))) }}
{{- $host = index $.Values.outside.hosts $node }}
{{- end }}
---
# Clients outside reach each node by itself, since they must talk to the one that leads a partition.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-outside-{{ $node }}
  labels: {{- include "chronik.labels" $ | nindent 4 }}
  {{- $annotations := dict }}
  {{- if regexMatch "[a-z]" $host }}
  {{- $_ := set $annotations "external-dns.alpha.kubernetes.io/hostname" $host }}
  {{- end }}
  {{- with mergeOverwrite $annotations ($.Values.outside.annotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $.Values.outside.type }}
  {{- with $.Values.outside.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- if $isBalanced }}
  {{- with $.Values.outside.sources }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    {{- include "chronik.selector" $ | nindent 4 }}
    apps.kubernetes.io/pod-index: {{ $node | quote }}
  ports:
    {{- range include "chronik.shardPorts" (list $ "kafka" $.Values.outside.port) | fromJsonArray }}
    - name: {{ .name }}
      port: {{ .port }}
      # By name, because the number depends on the pod's revision.
      targetPort: {{ replace "kafka" "outside" .name }}
      {{- if eq $.Values.outside.type "NodePort" }}
      nodePort: {{ add $.Values.outside.nodePort $node }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
