{{/* The name of the StatefulSet, with which all other names begin. */}}
{{- define "roster.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-roster") (contains "roster" .Release.Name) -}}
{{- if gt (len $name) 50 -}}
{{- fail (printf "%s has more than 50 characters; choose a shorter name for the release" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* A node's host name is the name of its pod, a dot, and this. */}}
{{- define "roster.domain" -}}
{{ include "roster.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The host name at which clients begin. */}}
{{- define "roster.service" -}}
{{ include "roster.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "roster.release" -}}
app.kubernetes.io/name: roster
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the nodes, and not the pods of jobs. */}}
{{- define "roster.nodes" -}}
{{ include "roster.release" . }}
app.kubernetes.io/component: node
{{- end -}}

{{/* The metadata of an object but for its name. Further labels may follow. */}}
{{- define "roster.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "roster.release" . | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* What all pods have in common. */}}
{{- define "roster.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{/* What all containers have in common. */}}
{{- define "roster.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* The gateway as JSON, with servers, first and last; empty if it is off. Older values have none. */}}
{{- define "roster.gateway" -}}
{{- $all := mergeOverwrite (dict "firstPort" 19200 "ports" 100) (.Values.gateway | default dict) -}}
{{- with $all.bootstrapServers -}}
{{- dict "servers" (join "," .) "first" $all.firstPort "last" (add $all.firstPort $all.ports -1) | toJson -}}
{{- else -}}
{}
{{- end -}}
{{- end -}}

{{/* The flags of rosterd, one per line. In a shared file a mistake would reach all pods at once. */}}
{{- define "roster.settings" -}}
{{- $own := list "node.id" "cluster.id" "cluster.nodes" "cluster.nodes.strict" "peer.secret.file" "data.dir"
    "backup.dir" "listeners" "advertised.listeners" "admin.listen" "admin.advertised" "workers.listen"
    "gateway.bootstrap.servers" "gateway.ports" -}}
{{- $secure := include "roster.securitySettings" . -}}
{{- range splitList "\n" $secure | compact -}}
{{- $own = splitList "=" . | first | append $own -}}
{{- end -}}
config=/etc/roster/config/roster.properties
cluster.id={{ .Values.clusterId | default (include "roster.name" .) }}
cluster.nodes.strict=false
peer.secret.file=/etc/roster/peer/secret
data.dir=/var/lib/roster/data
admin.listen=:9094
{{- $secure }}
{{- with include "roster.gateway" . | fromJson }}
gateway.bootstrap.servers={{ .servers }}
gateway.ports={{ .first }}-{{ .last }}
{{- end }}
{{- if .Values.backup.enabled }}
{{- if not .Values.backup.existingClaim }}
{{- fail "backup.enabled needs backup.existingClaim, a claim that all nodes can write to; backups on the data volumes would be lost with them" }}
{{- end }}
backup.dir=/var/backups/roster
{{- end }}
{{- range $key, $value := .Values.config }}
{{- if has $key $own }}
{{- fail (printf "config: the chart sets %s itself; see clusterId, replicas, security, peerSecret, gateway, backup and extraArgs" $key) }}
{{- end }}
{{- /* Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{ $key }}={{ kindIs "float64" $value | ternary (int64 $value) $value }}
{{- end }}
{{- end -}}

{{/* The pod of a job, without its containers. */}}
{{- define "roster.job" -}}
metadata:
  labels:
    {{- include "roster.release" . | nindent 4 }}
    app.kubernetes.io/component: change
spec:
  {{- include "roster.pod" . | nindent 2 }}
  {{- with include "roster.credentialVolumes" (list . "ca.crt") }}
  volumes: {{- trim . | nindent 4 }}
  {{- end }}
{{- end -}}

{{/* A container that runs `rosterctl cluster VERB ID...`. It takes (list $ VERB IDS). */}}
{{- define "roster.change" -}}
- name: {{ index . 1 }}
  {{- include "roster.container" (first .) | nindent 2 }}
  command: [rosterctl, --bootstrap, {{ include "roster.service" (first .) }}, --timeout, "240s", cluster, {{ index . 1 }}]
  args: {{ last . | toStrings | toJson }}
  {{- with include "roster.credentials" (first .) }}
  env: {{- trim . | nindent 4 }}
  {{- end }}
  {{- with include "roster.credentialMounts" (first .) }}
  volumeMounts: {{- trim . | nindent 4 }}
  {{- end }}
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 64Mi}
{{- end -}}

{{/* The value of `replicas` before this upgrade, or 0 if Helm cannot look it up. */}}
{{- define "roster.replicasBefore" -}}
{{- lookup "v1" "ConfigMap" .Release.Namespace (include "roster.name" .) | dig "metadata" "annotations" "roster/replicas" "0" -}}
{{- end -}}
