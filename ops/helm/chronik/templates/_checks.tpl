{{/* Values that would break the cluster are refused, with the reason. */}}
{{- define "chronik.checks" -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,45}[a-z0-9])?$" .Release.Name) -}}
{{- fail (printf "The release name %s is also used for Services: use at most 47 lowercase letters, digits and hyphens, starting with a letter." .Release.Name) -}}
{{- end -}}
{{- include "chronik.checkScaling" . -}}
{{- include "chronik.checkShards" . -}}
{{- include "chronik.checkRollout" . -}}
{{- $hosts := len (.Values.outside.hosts | default list) -}}
{{- $nodes := int .Values.nodes -}}
{{- if and $hosts (lt $hosts $nodes) (eq .Values.outside.type "LoadBalancer") -}}
{{- fail (printf "outside.hosts: there are %d nodes, and %d hosts. To create the load balancers before their nodes, first upgrade with outside.loadBalancers=%d and the old value of nodes." $nodes $hosts $nodes) -}}
{{- end -}}
{{- if and (eq .Values.outside.type "NodePort") (gt $nodes 10) -}}
{{- fail "outside.type: node ports allow at most ten nodes, because a port ends in the number of its pod. Use LoadBalancer." -}}
{{- end -}}
{{- if and .Values.racks (lt (len .Values.racks) $nodes) -}}
{{- fail (printf "racks: there are %d nodes, and %d racks." $nodes (len .Values.racks)) -}}
{{- end -}}
{{- if and (eq .Values.certificates.from "secret") (not .Values.certificates.secret) -}}
{{- fail "certificates.secret: name the Secret with tls.crt, tls.key and ca.crt." -}}
{{- end -}}
{{- with .Values.certificates.issuer -}}
{{- if and .group (not .name) -}}
{{- fail "certificates.issuer.group has no effect without certificates.issuer.name." -}}
{{- end -}}
{{- if and (has (.group | default "") (list "" "cert-manager.io")) (not (has .kind (list "Issuer" "ClusterIssuer"))) -}}
{{- fail (printf "certificates.issuer.kind: cert-manager has Issuer and ClusterIssuer. For %s, set certificates.issuer.group too." .kind) -}}
{{- end -}}
{{- end -}}
{{- if and $hosts (eq .Values.outside.type "NodePort") (eq (.Values.outside.externalTrafficPolicy | default "") "Local") -}}
{{- fail "outside.externalTrafficPolicy: with Local, a node port answers only on the machine of its pod. Leave outside.hosts empty, so that each node advertises that machine." -}}
{{- end -}}
{{- if and .Values.serviceAccount.name .Values.serviceAccount.annotations -}}
{{- fail "serviceAccount.annotations apply only to the service account that the chart creates. Leave serviceAccount.name empty, or annotate the existing account yourself." -}}
{{- end -}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $size := dig "metadata" "annotations" "chronik/storage-size" "" $present -}}
{{- if and $size (ne $size (toString .Values.storage.size)) -}}
{{- fail (printf "storage.size: Kubernetes does not change the claims of a StatefulSet. Enlarge each yourself, from data-%s-0 on:\n  kubectl patch pvc -n %s data-%s-0 -p '{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"%s\"}}}}'\nThen delete the StatefulSet in the way that leaves its pods running, and repeat this command:\n  kubectl delete statefulset -n %s %s --cascade=orphan" .Release.Name .Release.Namespace .Release.Name .Values.storage.size .Release.Namespace .Release.Name) -}}
{{- end -}}
{{- range dig "spec" "volumeClaimTemplates" (list) $present -}}
{{- $class := dig "spec" "storageClassName" "" . -}}
{{- if ne $class ($.Values.storage.className | default "") -}}
{{- fail (printf "storage.className: the disks have the class %q, and Kubernetes does not change it. To have others, install another release, and copy the data with \"chronik backup\" and \"chronik restore\"." $class) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/*
Secrets are made once, and looked up afterwards. A rendering that can't ask the cluster would make others each time, and the nodes would
refuse each other.
*/}}
{{- define "chronik.checkSecrets" -}}
{{- if not (include "chronik.canLookUp" .) -}}
{{- fail (printf "secrets: this rendering can't see what the cluster has (as with \"helm template\", \"--dry-run\" or Argo CD), so it would make other secrets each time, and the nodes would refuse each other. Make them once, with your values:\n  helm template %s CHART -n %s --dry-run=server --set secrets=helm -s templates/secrets.yaml | kubectl apply -n %s -f -\nThen set secrets=existing. To only look, give that or --dry-run=server." .Release.Name .Release.Namespace .Release.Namespace) -}}
{{- end -}}
{{- $way := "." -}}
{{- if .Release.IsUpgrade -}}
{{- $way = printf ", as the last revision had it:\n  helm rollback -n %s %s %d" .Release.Namespace .Release.Name (sub .Release.Revision 1) -}}
{{- end -}}
{{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $secrets := lookup "v1" "Secret" .Release.Namespace (printf "%s-secrets" .Release.Name) -}}
{{- $isMounted := contains (printf "%s-secrets" .Release.Name | quote) (dig "spec" "template" "spec" "volumes" (list) $nodes | toJson) -}}
{{- if and (dig "status" "replicas" 0 $nodes) $isMounted (not $secrets) -}}
{{- fail (printf "The Secret %s-secrets is gone. The nodes still know what was in it, and would refuse those with another. Bring it back%s" .Release.Name $way) -}}
{{- end -}}
{{- if and (include "chronik.isSecured" .) (eq .Values.certificates.from "helm") -}}
{{- $certificate := lookup "v1" "Secret" .Release.Namespace (printf "%s-certificate" .Release.Name) -}}
{{- $authority := lookup "v1" "Secret" .Release.Namespace (printf "%s-authority" .Release.Name) -}}
{{- /* One that cert-manager made has no such label, and may be of an authority elsewhere. */}}
{{- if and (dig "metadata" "labels" "app.kubernetes.io/managed-by" "" $certificate) (not $authority) -}}
{{- fail (printf "The Secret %s-authority is gone. Clients trust it, and would refuse certificates of another. Bring it back%s" .Release.Name $way) -}}
{{- end -}}
{{- end -}}
{{- end }}
