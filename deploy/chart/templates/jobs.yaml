{{- $beyond := add1 .Values.replicas | int }}
{{- $add := include "roster.change" (list . "add" (untilStep 1 $beyond 1)) }}
# Adds the pods that do not belong to the cluster yet. This is no hook, because `helm --wait` runs
# hooks when all pods are ready, and a pod is ready only after it was added. A job cannot be changed,
# so its name depends on what it does.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "roster.name" . }}-add-{{ sha256sum $add | trunc 8 }}
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  backoffLimit: 1000
  template:
    {{- $add | nindent 4 }}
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
    {{- include "roster.change" (list . "remove" (untilStep $beyond 10 1)) | nindent 4 }}
      restartPolicy: Never
