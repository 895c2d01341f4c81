# For `helm test`: a client verifies the certificate, logs in and finds a leader.
{{- $pod := include "roster.job" . | fromYaml }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "roster.name" . }}-test
  {{- include "roster.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: test
spec:
  {{- toYaml $pod.spec | nindent 2 }}
  containers:
    {{- include "roster.ctl" (list . "status" (list "cluster" "status")) | nindent 4 }}
  restartPolicy: Never
