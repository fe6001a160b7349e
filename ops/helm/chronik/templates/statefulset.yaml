{{- include "chronik.checks" . }}
{{- $scalable := include "chronik.isScalable" . }}
{{- $shards := include "chronik.shards" . }}
{{- $secured := include "chronik.isSecured" . }}
{{- $outside := include "chronik.isOutside" . }}
{{- $everywhere := include "chronik.everywhere" . }}
{{- $settings := include "chronik.settings" . | fromJson }}
{{- $host := printf "$(POD_NAME).%s" (include "chronik.domain" .) }}
{{- $hasLoadBalancers := include "chronik.hasLoadBalancers" . }}
{{- $hasFile := or .Values.racks $hasLoadBalancers }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    chronik/nodes: {{ include "chronik.founders" . | quote }}
    chronik/scalable: {{ quote $scalable }}
    chronik/shards: {{ quote $shards }}
    chronik/storage-size: {{ .Values.storage.size | quote }}
spec:
  replicas: {{ .Values.nodes }}
  serviceName: {{ .Release.Name }}-nodes
  # The cluster forms only when all founders run, and a pod of a version that never becomes ready gives way to the next one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  template:
    metadata:
      labels: {{- mergeOverwrite (dict) (.Values.podLabels | default dict) (include "chronik.selector" . | fromYaml) | toYaml | nindent 8 }}
      annotations:
        # A cluster that grows and shrinks by itself may take the machine: there is nothing in the volume tmp to keep.
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
        {{- if $hasFile }}
        chronik/node-files: {{ include "chronik.nodeFilesChecksum" . | quote }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ .Values.serviceAccount.name | default .Release.Name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ include "chronik.graceSeconds" . }}
      securityContext: {{- include "chronik.podSecurityContext" . | nindent 8 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity: {{- include "chronik.affinity" . | nindent 8 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: {{ include "chronik.spread" .Values.spread.machines }}
          labelSelector:
            matchLabels: {{- include "chronik.selector" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          {{- if eq .Values.spread.zones "required" }}
          # Without it, the constraint counts only the zones that have machines at the moment, and one zone satisfies it.
          minDomains: {{ .Values.spread.minZones | default 3 }}
          {{- end }}
          whenUnsatisfiable: {{ include "chronik.spread" .Values.spread.zones }}
          labelSelector:
            matchLabels: {{- include "chronik.selector" . | nindent 14 }}
      containers:
        - name: chronik
          image: {{ include "chronik.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # The configs are here, and not in a ConfigMap: so a pod that starts again in the middle of a rollout still has those of its own
          # version, and a rollback brings the old ones back.
          args:
            - start
            {{- if ne $shards "1" }}
            - --shards={{ $shards }}
            {{- end }}
            - --data-dir=/var/lib/chronik
            {{- if not $hasLoadBalancers }}
            - --kafka=INSIDE://{{ $everywhere }}:9092
            - --advertised-kafka=INSIDE://{{ $host }}:9092
            {{- if $outside }}
            - --kafka=OUTSIDE://{{ $everywhere }}:9094
            # The last digit is the number of the pod.
            - --advertised-kafka=OUTSIDE://{{ first (.Values.outside.hosts | default list) | default (ternary "[$(MACHINE)]" "$(MACHINE)" .Values.ipv6) }}:{{ div .Values.outside.nodePort 10 }}$(POD_INDEX)
            {{- end }}
            {{- end }}
            {{- if $hasFile }}
            - --config=/etc/chronik/own/node-$(POD_INDEX).toml
            {{- end }}
            - --http={{ $everywhere }}:6092
            {{- if $scalable }}
            - --raft={{ $everywhere }}:9192
            # A pod whose address is in --peers is that founder. Any other pod joins, and the cluster assigns its node id.
            - --advertised-raft={{ $host }}:9192
            - --peers=$(FOUNDERS)
            - --join=$(MEMBERS)
            - --cluster-secret-file=/etc/chronik/secrets/cluster-secret
            {{- else }}
            - --node-id=$(POD_INDEX)
            {{- end }}
            {{- if $secured }}
            - --first-user-file=/etc/chronik/secrets/first-user
            - --set=listener.security.protocol.map=INSIDE:SASL_SSL,OUTSIDE:SASL_SSL
            {{- end }}
            {{- range $name, $value := $settings }}
            {{- if not (include "chronik.isOfStore" $name) }}
            - {{ printf "--set=%s=%s" $name (include "chronik.text" $value) | replace "$(" "$$(" | quote }}
            {{- end }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- if eq .Values.outside.type "NodePort" }}
            - name: MACHINE
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            {{- end }}
            {{- if not .Values.racks }}
            # Empty before Kubernetes 1.35.
            - name: CHRONIK_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            {{- end }}
            - name: CHRONIK_FOUNDING
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}-nodes
                  key: founding
                  optional: true
            {{- if $scalable }}
            - name: FOUNDERS
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}-founders
                  key: peers
            - name: MEMBERS
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}-nodes
                  key: join
            # Read when the container starts, so a node that waits for it takes it, and no other is restarted.
            - name: CHRONIK_LOST_DIRECTORY
              valueFrom:
                configMapKeyRef:
                  name: {{ .Release.Name }}-lost-directories
                  key: names
                  optional: true
            {{- end }}
            {{- include "chronik.commandVariables" . | nindent 12 }}
            {{- with include "chronik.nodeStoreVariables" . | trim }}
            {{- nindent 12 . }}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- $ports := include "chronik.insidePorts" . | fromYamlArray }}
            {{- if $outside }}
            {{- $ports = concat $ports (include "chronik.outsidePorts" . | fromJsonArray) }}
            {{- end }}
            {{- range $ports }}
            - name: {{ .name }}
              containerPort: {{ .port }}
            {{- end }}
          # Ready when all of its replicas have been in sync once: only then the next pod of a rollout is stopped. A demoted node that
          # keeps up stays ready.
          readinessProbe:
            httpGet:
              path: /readyz?in-sync&voter
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
          # The port answers from the first moment on, however long the node reads its data.
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            timeoutSeconds: 10
            failureThreshold: 6
            # A hung process does not vote, and would otherwise get the pod's whole grace period.
            terminationGracePeriodSeconds: 30
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/chronik
            - name: tmp
              mountPath: /tmp
            {{- with include "chronik.secretMounts" . | trim }}
            {{- nindent 12 . }}
            {{- end }}
            {{- if $hasFile }}
            - name: own
              mountPath: /etc/chronik/own
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- with include "chronik.secretVolumes" . | trim }}
        {{- nindent 8 . }}
        {{- end }}
        {{- if $hasFile }}
        - name: own
          configMap:
            name: {{ .Release.Name }}-nodes
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {{- include "chronik.selector" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
