{{/* The values under `security` as JSON, with the names of all secrets in use. `generated` lists
     the keys whose secrets the chart generates. */}}
{{- define "roster.security" -}}
{{- $all := deepCopy .Values.security -}}
{{- $name := include "roster.name" . -}}
{{- if and $all.issuerRef (not $all.tlsSecret) -}}
{{- $_ := set $all "tlsSecret" (print $name "-certificate") -}}
{{- end -}}
{{- $generated := list -}}
{{- range $key := list "tlsSecret" "usersSecret" "tokenSecret" -}}
{{- if not (or $.Values.insecure (get $all $key)) -}}
{{- $_ := set $all $key (print $name "-" (trimSuffix "Secret" $key)) -}}
{{- $generated = append $generated $key -}}
{{- end -}}
{{- end -}}
{{- if and .Values.insecure $all.usersSecret -}}
{{- fail "insecure=true disables logins; remove it, or security.usersSecret" -}}
{{- end -}}
{{- if and $all.peerCertificates (not $all.tlsSecret) -}}
{{- fail "security.peerCertificates needs a certificate; set security.tlsSecret or security.issuerRef" -}}
{{- end -}}
{{- if and $all.caNamespaces (not (has "tlsSecret" $generated)) -}}
{{- fail "security.caNamespaces distributes only the chart's own CA; remove it, and distribute yours, for example with trust-manager" -}}
{{- end -}}
{{- $login := and $all.serviceAccountLogin.enabled (not .Values.insecure) -}}
{{- if and $login (not $all.authorizer) -}}
{{- fail "security: without the authorizer, every pod could log in and delete all data; also set serviceAccountLogin.enabled=false" -}}
{{- end -}}
{{- $_ := set $all "protocol" ($all.usersSecret | empty | ternary ($all.tlsSecret | empty | ternary "PLAINTEXT" "SSL") "SASL_SSL") -}}
{{- $_ = set $all.serviceAccountLogin "enabled" $login -}}
{{- $_ = set $all "generated" $generated -}}
{{- toJson $all -}}
{{- end -}}

{{/* The flags of rosterd that follow from them, each behind a newline. */}}
{{- define "roster.securitySettings" -}}
{{- $security := include "roster.security" . | fromJson -}}
{{- if $security.tlsSecret }}
ssl.keystore.location=/etc/roster/tls/tls.crt
ssl.key.location=/etc/roster/tls/tls.key
{{- end }}
{{- if $security.peerCertificates }}
peer.ssl.keystore.location=/etc/roster/tls/tls.crt
peer.ssl.key.location=/etc/roster/tls/tls.key
peer.ssl.truststore.location=/etc/roster/tls/ca.crt
{{- end }}
{{- if $security.serviceAccountLogin.enabled }}
sasl.oauthbearer.jwks.endpoint.url=https://kubernetes.default.svc/openid/v1/jwks
sasl.oauthbearer.jwks.endpoint.refresh.ms={{ mul $security.serviceAccountLogin.keyRefreshSeconds 1000 }}
sasl.oauthbearer.jwks.ca.file=/etc/roster/kubernetes/ca.crt
sasl.oauthbearer.jwks.token.file=/etc/roster/kubernetes/token
sasl.oauthbearer.expected.audience={{ $security.serviceAccountLogin.audience }}
{{- end }}
{{- if $security.usersSecret }}
scram.bootstrap.file=/etc/roster/users/users
http.tokens.file=/etc/roster/token/tokens
{{- if $security.authorizer }}
authorizer.class.name=StandardAuthorizer
super.users={{ append $security.superUsers "User:roster-chart" | join ";" }}
{{- end }}
{{- end }}
{{- end -}}

{{/* For a container that runs rosterctl: items of its env, */}}
{{- define "roster.credentials" -}}
{{- $security := include "roster.security" . | fromJson -}}
{{- if $security.tlsSecret }}
- {name: ROSTER_CA_FILE, value: /etc/roster/tls/ca.crt}
{{- end }}
{{- if $security.usersSecret }}
- {name: ROSTER_TOKEN_FILE, value: /etc/roster/token/token}
{{- end }}
{{- end -}}

{{/* of its volumeMounts, */}}
{{- define "roster.credentialMounts" -}}
{{- $security := include "roster.security" . | fromJson -}}
{{- if $security.tlsSecret }}
- {name: tls, mountPath: /etc/roster/tls, readOnly: true}
{{- end }}
{{- if $security.usersSecret }}
- {name: token, mountPath: /etc/roster/token, readOnly: true}
{{- end }}
{{- end -}}

{{/* and of its pod's volumes. This takes (list $ FILE...), the files of the TLS secret that it gets. */}}
{{- define "roster.credentialVolumes" -}}
{{- $security := include "roster.security" (first .) | fromJson -}}
{{- if $security.tlsSecret }}
- name: tls
  secret:
    secretName: {{ quote $security.tlsSecret }}
    defaultMode: 0440
    items:
      {{- range rest . }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}
{{- if $security.usersSecret }}
- name: token
  secret: {secretName: {{ quote $security.tokenSecret }}, defaultMode: 0440}
{{- end }}
{{- end -}}
