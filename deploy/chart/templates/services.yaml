# Clients and operators begin here, at any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "roster.name" . }}
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "roster.nodes" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: admin, port: 9094}
    - {name: workers, port: 9095}
---
# This gives each node its host name. The nodes must find each other before they can be ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "roster.name" . }}-nodes
  {{- include "roster.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "roster.nodes" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: peer, port: 9093}
    - {name: admin, port: 9094}
    - {name: workers, port: 9095}
