{{- $scheme := empty (include "roster.security" . | fromJson).tlsSecret | ternary "http" "https" }}
{{- if and .Values.insecure (ne .Values.service.type "ClusterIP") }}
{{- fail (printf "service.type: %s exposes the admin API, so it cannot be used with insecure=true" .Values.service.type) }}
{{- end }}
# A virtual address for the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "roster.name" . }}
  {{- include "roster.metadata" . | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "roster.nodes" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: admin, port: 9094, appProtocol: {{ $scheme }}}
    - {name: workers, port: 9095, appProtocol: {{ $scheme }}}
---
# This gives each node its host name, and clients the addresses of all nodes. The nodes must find
# each other before they can be ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "roster.name" . }}-nodes
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "roster.nodes" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: peer, port: 9093}
    - {name: admin, port: 9094, appProtocol: {{ $scheme }}}
    - {name: workers, port: 9095, appProtocol: {{ $scheme }}}
    {{- include "roster.gatewayPorts" . | indent 4 }}
{{- if .Values.gateway.service }}
{{- if not .Values.gateway.bootstrapServers }}
{{- fail "gateway.service needs gateway.bootstrapServers" }}
{{- end }}
---
# One address for Kafka's brokers. Without a majority no node is ready, but records still pass.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "roster.name" . }}-gateway
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "roster.nodes" . | nindent 4 }}
  ports:
    {{- include "roster.gatewayPorts" . | indent 4 }}
{{- end }}
