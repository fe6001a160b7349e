{{/* Each pod runs `shards` nodes. Shard i listens on the Kafka and Raft ports of shard 0 plus i; the HTTP port is shared. */}}
{{- define "chronik.shards" -}}
{{ .Values.shards | default 1 }}
{{- end }}

{{/* Takes the root context, and the name and number of shard 0's port. Gives those of all shards, as a list of { name, port } in JSON. */}}
{{- define "chronik.shardPorts" -}}
{{- $name := index . 1 -}}
{{- $port := index . 2 -}}
{{- $ports := list (dict "name" $name "port" $port) -}}
{{- range $shard := untilStep 1 (int (include "chronik.shards" (first .))) 1 -}}
{{- $ports = append $ports (dict "name" (printf "%s-%d" $name $shard) "port" (add $port $shard)) -}}
{{- end -}}
{{ toJson $ports }}
{{- end }}

{{/* The ports of a pod inside Kubernetes, as a Service lists them. */}}
{{- define "chronik.insidePorts" -}}
{{- $kafka := include "chronik.shardPorts" (list . "kafka" 9092) | fromJsonArray -}}
{{- $raft := include "chronik.shardPorts" (list . "raft" 9192) | fromJsonArray -}}
{{ append (concat $kafka $raft) (dict "name" "http" "port" 6092) | toYaml }}
{{- end }}

{{/* The container port of shard 0's outside listener. The third shard's inside listener needs 9094. */}}
{{- define "chronik.outsidePort" -}}
{{ ternary 9094 9292 (le (int (include "chronik.shards" .)) 2) }}
{{- end }}

{{/* The container ports of the outside listener, as "chronik.shardPorts" gives them. */}}
{{- define "chronik.outsidePorts" -}}
{{ include "chronik.shardPorts" (list . "outside" (int (include "chronik.outsidePort" .))) }}
{{- end }}

{{- define "chronik.checkShards" -}}
{{- $shards := int (include "chronik.shards" .) -}}
{{- if gt (mul $shards .Values.nodes) 256 -}}
{{- fail (printf "shards: each shard is a node, and a cluster has at most 256. With nodes=%d, use at most %d." (int .Values.nodes) (div 256 .Values.nodes)) -}}
{{- end -}}
{{- if and (gt $shards 1) (eq .Values.outside.type "NodePort") -}}
{{- fail "shards: each shard needs a port of its own, and outside.type=NodePort gives a pod only one. Use outside.type=LoadBalancer." -}}
{{- end -}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $running := int (dig "metadata" "annotations" "chronik/shards" 1 $present) -}}
{{- if lt $shards $running -}}
{{- fail (printf "shards: the pods run %d shards, each with replicas of its own, so the number can't be lowered. Set shards=%d. If no pod has started with that many, use \"helm rollback\"." $running $running) -}}
{{- end -}}
{{- end }}
