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
{{- $security := include "roster.security" . | fromJson }}
{{- if and $security.usersSecret (not $security.tokenSecret) }}
{{- $token := lookup "v1" "Secret" .Release.Namespace $security.token | dig "data" "token" "" | b64dec | default (randAlphaNum 43) }}
---
# Unlike a password, a token also works while the cluster has no users: before a restore.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $security.token }}
  {{- include "roster.metadata" . | nindent 2 }}
data:
  token: {{ b64enc $token | quote }}
  tokens: {{ printf "%s roster-chart\n" (sha256sum $token) | b64enc | quote }}
{{- end }}
