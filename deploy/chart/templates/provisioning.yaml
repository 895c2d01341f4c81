{{- with omit .Values.provisioning "prune" }}
{{- $name := print (include "roster.name" $) "-apply" }}
{{- $args := list "apply" "-f" "/etc/roster/apply/provisioning.yaml" (ternary "--prune" "" $.Values.provisioning.prune) | compact }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  {{- include "roster.metadata" $ | nindent 2 }}
data:
  provisioning.yaml: |
    {{- toYaml . | nindent 4 }}
---
# A hook, so that its failure fails the release. It stays until the next one, for its log.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  {{- include "roster.metadata" $ | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 3
  # Retrying does not help with an invalid file.
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {operator: In, values: [2]}
  template:
    {{- include "roster.job" $ | nindent 4 }}
        - name: apply
          configMap: {name: {{ $name }}}
      containers:
        {{- include "roster.ctl" (list $ "apply" $args) | nindent 8 }}
            - {name: apply, mountPath: /etc/roster/apply, readOnly: true}
      restartPolicy: Never
{{- end }}
