apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "roster.name" . }}
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "roster.nodes" . | nindent 6 }}
