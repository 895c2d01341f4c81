{{- if not .Values.peerSecret.existingSecret }}
{{- $name := print (include "roster.name" .) "-peer" }}
{{- $before := lookup "v1" "Secret" .Release.Namespace $name | dig "data" dict | values | first }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "roster.metadata" . | nindent 2 }}
  # It stays, because peerSecret.existingSecret may name it later.
  annotations:
    helm.sh/resource-policy: keep
data:
  {{ .Values.peerSecret.key | quote }}: {{ $before | default (randAlphaNum 43 | b64enc) | quote }}
{{- end }}
