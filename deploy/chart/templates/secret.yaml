{{- $security := include "roster.security" . | fromJson }}
{{- $unset := empty .Values.peerSecret.existingSecret | ternary (list "peerSecret.existingSecret") list }}
{{- range $security.generated }}
{{- $unset = print "security." . | replace "tlsSecret" "tlsSecret (or security.issuerRef)" | append $unset }}
{{- end }}
{{- /* With a cluster, even an empty list has a kind. */}}
{{- if and $unset (not (lookup "v1" "ConfigMap" .Release.Namespace "")) }}
{{- fail (printf "Helm has no cluster to read, as with `helm template` and Argo CD, so each rendering would replace the generated secrets; set %s, or add --dry-run=server" (join ", " $unset)) }}
{{- end }}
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
{{- if has "usersSecret" $security.generated }}
{{- $password := lookup "v1" "Secret" .Release.Namespace $security.usersSecret | dig "data" "password" "" | b64dec | default (randAlphaNum 32) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $security.usersSecret }}
  {{- include "roster.metadata" . | nindent 2 }}
  # It stays, like the volumes on which the user is stored.
  annotations:
    helm.sh/resource-policy: keep
data:
  password: {{ b64enc $password | quote }}
  users: {{ printf "admin:%s\n" $password | b64enc | quote }}
{{- end }}
{{- if has "tokenSecret" $security.generated }}
{{- $token := lookup "v1" "Secret" .Release.Namespace $security.tokenSecret | dig "data" "token" "" | b64dec | default (randAlphaNum 43) }}
---
# Unlike a password, a token also works while the cluster has no users: before a restore.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $security.tokenSecret }}
  {{- include "roster.metadata" . | nindent 2 }}
  # It stays, because security.tokenSecret may name it later.
  annotations:
    helm.sh/resource-policy: keep
data:
  token: {{ b64enc $token | quote }}
  tokens: {{ printf "%s roster-chart\n" (sha256sum $token) | b64enc | quote }}
{{- end }}
