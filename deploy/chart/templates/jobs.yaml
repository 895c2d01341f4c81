{{- $beyond := add1 .Values.replicas | int }}
{{- $add := include "roster.ctl" (list . "add" (untilStep 1 $beyond 1 | concat (list "cluster" "add"))) }}
{{- $remove := include "roster.ctl" (list . "remove" (untilStep $beyond 10 1 | concat (list "cluster" "remove"))) }}
{{- $pod := include "roster.job" . }}
# Adds the pods that do not belong to the cluster yet. This is no hook, because `helm --wait` runs
# hooks when all pods are ready, and a pod is ready only after it was added. A job cannot be changed,
# so its name depends on what it does. First it removes nodes whose pods went without the hook below.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "roster.name" . }}-add-{{ print $pod $add | sha256sum | trunc 8 }}
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  backoffLimit: 1000
  template:
    {{- $pod | nindent 4 }}
      initContainers:
        {{- $remove | nindent 8 }}
      containers:
        {{- $add | nindent 8 }}
      restartPolicy: OnFailure
---
# Removes nodes from the cluster before their pods go. If it fails, all pods stay. Other upgrades do
# not run it, so that they can mend a cluster without a leader. A rollback always runs it, because
# its hooks were rendered long before.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "roster.name" . }}-remove
  {{- include "roster.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if ge (include "roster.replicasBefore" . | int) $beyond }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 280
  template:
    {{- $pod | nindent 4 }}
      containers:
        {{- $remove | nindent 8 }}
      restartPolicy: Never
