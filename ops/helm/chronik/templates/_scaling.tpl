{{/* The pod template does not depend on `nodes`, so scaling restarts no pod (docs/decisions/0054-scaling-on-kubernetes.md). */}}

{{/* Empty under `helm template`, where a lookup returns nothing at all. A real API server returns at least an empty list. */}}
{{- define "chronik.canLookUp" -}}
{{ if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}yes{{ end }}
{{- end }}

{{/* How many pods founded the existing cluster, which may be uninstalled. Empty if there is none, or without lookups. */}}
{{- define "chronik.recordedFounders" -}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $record := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-founders" .Release.Name) -}}
{{- if not $record -}}
{{ dig "metadata" "annotations" "chronik/nodes" "" $present }}
{{- else if or $present (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" .Release.Name)) -}}
{{ $record.data.founders }}
{{- end -}}
{{- end }}

{{/* All founders of a new cluster vote on the metadata, so their number is odd and at most seven. */}}
{{- define "chronik.founders" -}}
{{- $odd := sub .Values.nodes (mod (add1 .Values.nodes) 2) -}}
{{ .Values.founders | default (include "chronik.recordedFounders" .) | default (min $odd 7) }}
{{- end }}

{{/* The value of chronik.founding. A pod reads it when it starts, so a change restarts none. */}}
{{- define "chronik.founding" -}}
{{- $isReady := dig "status" "readyReplicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) -}}
{{- $before := dig "data" "founding" "allowed" (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-nodes" .Release.Name)) -}}
{{- $given := .Values.founding | default "auto" -}}
{{ if ne $given "auto" }}{{ $given }}{{ else if $isReady }}never{{ else }}{{ $before }}{{ end }}
{{- end }}

{{/* Whether the pods have a Raft listener. A single open node has none if its cluster secret may not exist. */}}
{{- define "chronik.isScalable" -}}
{{- $createsSecret := and (eq .Values.secrets "helm") (include "chronik.canLookUp" .) -}}
{{- $hasSecret := or $createsSecret (include "chronik.isSecured" .) (lookup "v1" "Secret" .Release.Namespace (printf "%s-secrets" .Release.Name)) -}}
{{ if or $hasSecret .Values.founders (gt (mul .Values.nodes (include "chronik.shards" .)) 1) }}yes{{ end }}
{{- end }}

{{/* Each pod's config file, as a list in JSON. Both listener configs are in it, so that it suits a pod of any revision. */}}
{{- define "chronik.nodeFiles" -}}
{{- $everywhere := include "chronik.everywhere" . -}}
{{- $files := list -}}
{{- range $node, $host := include "chronik.hosts" . | fromJsonArray -}}
{{- $listeners := list (printf "INSIDE://%s:9092" $everywhere) -}}
{{- $advertised := list (printf "INSIDE://%s:9092" $host) -}}
{{- if include "chronik.hasLoadBalancers" $ -}}
{{- $listeners = append $listeners (printf "OUTSIDE://%s:%s" $everywhere (include "chronik.outsidePort" $)) -}}
{{- $advertised = append $advertised (printf "OUTSIDE://%s:%d" (index $.Values.outside.hosts $node) (int $.Values.outside.port)) -}}
{{- end -}}
{{- $lines := list (printf "listeners = %s" (toJson $listeners)) (printf "advertised.listeners = %s" (toJson $advertised)) -}}
{{- with $.Values.racks -}}
{{- $lines = append $lines (printf "broker.rack = %s" (index . $node | toJson)) -}}
{{- end -}}
{{- $files = append $files (join "\n" $lines) -}}
{{- end -}}
{{ toJson $files }}
{{- end }}

{{/*
Restarts the pods when the file of a running pod changes, but not when files are added or dropped. Without lookups, it covers only the
three pods that every replicated cluster has.
*/}}
{{- define "chronik.nodeFilesChecksum" -}}
{{- $files := include "chronik.nodeFiles" . | fromJsonArray -}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $checksum := dig "spec" "template" "metadata" "annotations" "chronik/node-files" "" $present -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-nodes" .Release.Name) -}}
{{- range $node, $file := $files -}}
{{- if ne $file (dig "data" (printf "node-%d.toml" $node) $file $installed) -}}
{{- $checksum = print $checksum $file | sha256sum -}}
{{- end -}}
{{- end -}}
{{ $checksum | default (chunk 3 $files | first | toJson | sha256sum) }}
{{- end }}

{{- define "chronik.checkScaling" -}}
{{- $nodes := int .Values.nodes -}}
{{- $name := .Release.Name -}}
{{- $namespace := .Release.Namespace -}}
{{- if eq $nodes 2 -}}
{{- fail "nodes: a cluster of two stops when either node is down, so it can't be restarted without an outage. Use one node, or at least three." -}}
{{- end -}}
{{- $founders := include "chronik.founders" . -}}
{{- $recorded := include "chronik.recordedFounders" . -}}
{{- if and $recorded (ne $recorded $founders) -}}
{{- fail (printf "founders: the cluster was founded by %s pods, which never changes. Set founders=%s, and scale with the value nodes." $recorded $recorded) -}}
{{- end -}}
{{- if and (include "chronik.canLookUp" .) (not $recorded) (gt (int $founders) $nodes) -}}
{{- fail (printf "founders: a new cluster forms only when all %s founders run, but nodes is %d. Leave founders unset." $founders $nodes) -}}
{{- end -}}
{{- $present := lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- if eq (toString .Values.founding) "never" -}}
{{- if and (include "chronik.canLookUp" .) (not $present) (not (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" $name))) -}}
{{- fail "founding: this release has no volumes yet, so with never its cluster would not form. Install it with founding=auto." -}}
{{- end -}}
{{- end -}}
{{- $running := int (dig "spec" "replicas" 0 $present) -}}
{{- $isScalable := dig "metadata" "annotations" "chronik/scalable" "" $present -}}
{{- $isSharded := ne (include "chronik.shards" .) "1" -}}
{{- if and $present $recorded (not $isScalable) (or $isSharded (ne $nodes (int $recorded))) -}}
{{- fail (printf "nodes: the running pods can't add or remove nodes yet. First upgrade with nodes=%s,founders=%s,shards=1 and --wait, and then change nodes or shards." $recorded $recorded) -}}
{{- end -}}
{{- if lt $nodes $running -}}
{{- if and (lt $nodes (int $founders)) (not (dig "status" "readyReplicas" 0 $present)) -}}
{{- fail (printf "nodes: no pod is ready, and the cluster forms only when all %s founders run. If it has never formed, uninstall the release, delete its volume claims, and install it again with nodes=%d." $founders $nodes) -}}
{{- end -}}
{{- range $node := untilStep $nodes $running 1 -}}
{{- include "chronik.checkRemoved" (list $ (printf "%s-%d" $name $node)) -}}
{{- end -}}
{{- end -}}
{{- end }}
