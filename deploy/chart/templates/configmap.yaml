{{- $name := include "roster.name" . }}
{{- $nodes := list }}
{{- range untilStep 1 (add1 .Values.replicas | int) 1 }}
{{- $nodes = append $nodes (printf "%d@%s-%d.%s:9093" . $name . (include "roster.domain" $)) }}
{{- end }}
# Only the list of nodes stands here, because its change must restart no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  {{- include "roster.metadata" . | nindent 2 }}
  annotations:
    roster/replicas: {{ .Values.replicas | quote }}
data:
  roster.properties: |
    cluster.nodes={{ join "," $nodes }}
