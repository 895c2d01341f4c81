{{- $name := include "roster.name" . }}
{{- $security := include "roster.security" . | fromJson }}
{{- $hosts := include "roster.hosts" . | splitList "," | compact }}
{{- if $security.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  secretName: {{ quote $security.tlsSecret }}
  issuerRef: {{ toJson $security.issuerRef }}
  commonName: {{ $name }}
  dnsNames: {{ toJson $hosts }}
  privateKey: {algorithm: ECDSA}
  usages: [digital signature, server auth, client auth]
{{- else if has "tlsSecret" $security.generated }}
{{- $live := lookup "v1" "Secret" .Release.Namespace $security.tlsSecret }}
{{- $data := $live.data | default dict }}
{{- if not (hasKey $data "ca.key") }}
{{- $ca := genCAWithKey (print $name " CA") 3650 (genPrivateKey "ecdsa") }}
{{- $data = dict "ca.crt" (b64enc $ca.Cert) "ca.key" (b64enc $ca.Key) }}
{{- end }}
{{- if ne (dig "metadata" "annotations" "roster/hosts" "" $live) (join "," $hosts) }}
{{- $ca := buildCustomCert (get $data "ca.crt") (get $data "ca.key") }}
{{- $issued := genSignedCertWithKey $name nil $hosts 3650 $ca (genPrivateKey "ecdsa") }}
{{- $data = merge (dict "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key)) $data }}
{{- end }}
# If the host names change, the same CA issues a new certificate. No pod mounts ca.key.
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $security.tlsSecret }}
  {{- include "roster.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    roster/hosts: {{ join "," $hosts | quote }}
data: {{ toJson $data }}
{{- range append $security.caNamespaces .Release.Namespace | uniq }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{ include "roster.metadata" $ | fromYaml | merge (dict "name" (print $name "-ca") "namespace" .) | toJson }}
data:
  ca.crt: {{ get $data "ca.crt" | b64dec | quote }}
{{- end }}
{{- end }}
