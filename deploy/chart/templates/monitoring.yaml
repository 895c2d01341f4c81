{{- $name := include "roster.name" . }}
{{- $metadata := merge (include "roster.metadata" . | fromYaml) (dict "name" $name "labels" .Values.monitoring.labels) }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels:
      {{- include "roster.nodes" . | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      interval: 15s
      {{- $security := include "roster.security" . | fromJson }}
      {{- with $security.tlsSecret }}
      scheme: https
      tlsConfig:
        ca:
          secret: {name: {{ quote . }}, key: ca.crt}
        # Prometheus calls the pod's address, which the certificate does not name.
        serverName: {{ include "roster.service" $ }}
      {{- end }}
      {{- if .Values.monitoring.userSecret }}
      basicAuth:
        username: {name: {{ quote .Values.monitoring.userSecret }}, key: username}
        password: {name: {{ quote .Values.monitoring.userSecret }}, key: password}
      {{- else if and $security.usersSecret (ne (get .Values.config "metrics.public" | toString) "true") }}
      {{- fail "monitoring: Prometheus must log in; set monitoring.userSecret, or metrics.public: true under config" }}
      {{- end }}
      # A node keeps its name when its pod gets another address.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
spec:
  {{- .Files.Get "monitoring/alerts.yml" | replace "docs/operations/runbook.md" .Values.monitoring.runbookUrl | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  {{- include "roster.metadata" . | nindent 2 }}
    grafana_dashboard: "1"
data:
  roster.json: {{ .Files.Get "monitoring/dashboard.json" | toJson }}
{{- end }}
