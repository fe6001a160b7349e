{{/* Checks that keep an upgrade from stopping a voter that a majority needs (docs/decisions/0122-voters-on-kubernetes.md). */}}

{{/* Takes a pod, which is empty if it does not exist. */}}
{{- define "chronik.isReady" -}}
{{ range dig "status" "conditions" (list) . }}{{ if and (eq .type "Ready") (eq .status "True") }}yes{{ end }}{{ end }}
{{- end }}

{{/* The names of the installed release's pods that are not ready, as a list in JSON. */}}
{{- define "chronik.unreadyPods" -}}
{{- $running := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) -}}
{{- $names := list -}}
{{- range until (int (min $running .Values.nodes)) -}}
{{- $name := printf "%s-%d" $.Release.Name . -}}
{{- if not (include "chronik.isReady" (lookup "v1" "Pod" $.Release.Namespace $name)) -}}
{{- $names = append $names $name -}}
{{- end -}}
{{- end -}}
{{ toJson $names }}
{{- end }}

{{/* The running pods keep their shorter wait. A rollout begins with the last pod, so that one may be down. */}}
{{- define "chronik.checkRollout" -}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $grace := int (dig "spec" "template" "spec" "terminationGracePeriodSeconds" 0 $present) -}}
{{- if and $present (lt $grace (int (include "chronik.graceSeconds" .))) -}}
{{- $staying := min $present.spec.replicas .Values.nodes -}}
{{- $unready := include "chronik.unreadyPods" . | fromJsonArray -}}
{{- $others := without $unready (printf "%s-%d" .Release.Name (sub $staying 1)) -}}
{{- if and $others (lt (mul 2 (len $unready)) $staying) -}}
{{- fail (printf "This upgrade restarts the pods, which wait only %d s for the others, and partitions could lose their majority. Not ready: %s. Bring those pods back first. To upgrade regardless, keep the present wait with --set 'config.chronik\\.stop\\.wait\\.ms=%d'." (sub $grace 30) (join ", " $others) (mul 1000 (sub $grace 30))) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Takes a pod. A removed node answers its readiness probe with 410, which the kubelet records. It joins again if it restarts. */}}
{{- define "chronik.reportsRemoval" -}}
{{- range dig "status" "containerStatuses" (list) . -}}
{{- $started := dig "state" "running" "startedAt" "" . -}}
{{- if and (eq .name "chronik") $started -}}
{{- range (lookup "v1" "Event" $.metadata.namespace "").items -}}
{{- $isOfThisRun := and (eq (dig "involvedObject" "uid" "" .) $.metadata.uid) (gt (.lastTimestamp | default "") $started) -}}
{{- if and $isOfThisRun (contains "statuscode: 410" (.message | default "")) }}yes{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Takes the root context and the name of a pod that `nodes` drops. One without a volume holds no replica. */}}
{{- define "chronik.checkRemoved" -}}
{{- $root := first . -}}
{{- $name := last . -}}
{{- $namespace := $root.Release.Namespace -}}
{{- $pod := lookup "v1" "Pod" $namespace $name -}}
{{- $exec := printf "kubectl exec -n %s %s-0 -- chronik cluster" $namespace $root.Release.Name -}}
{{- $steps := printf "Look up its node id, remove it, and repeat this command a few seconds later:\n  %s status\n  %s remove ID%s --yes" $exec $exec (ternary "" " --machine" (eq (include "chronik.shards" $root) "1")) -}}
{{- if include "chronik.isReady" $pod -}}
{{- fail (printf "nodes: the pod %s is still a member of the cluster. %s" $name $steps) -}}
{{- end -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s" $name) -}}
{{- $hasVolume := or (dig "spec" "volumeName" "" $claim) (eq (dig "status" "phase" "" $pod) "Running") -}}
{{- $isDeclared := eq (dig "metadata" "annotations" "chronik/removed" "" $pod) "true" -}}
{{- if and $hasVolume (not $isDeclared) (not (include "chronik.reportsRemoval" $pod)) -}}
{{- fail (printf "nodes: the pod %s is not ready, but has not reported its removal, so it may be a member that is down or demoted. %s\nIf the status no longer lists the pod's address, confirm the removal:\n  kubectl annotate pod -n %s %s chronik/removed=true" $name $steps $namespace $name) -}}
{{- end -}}
{{- end }}
