# Workers whose shards move once in a rolling deploy (docs/operations/kubernetes.md).
# values.yaml has their topic, rebalance delay and ACLs.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: crew
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: crew
spec:
  replicas: 4
  minReadySeconds: 10  # longer than broken work takes to fail, and shorter than the rebalance delay
  strategy:
    rollingUpdate: {maxUnavailable: 0}  # no pod stops before its replacement has joined
  selector:
    matchLabels: {app: crew}
  template:
    metadata:
      labels: {app: crew}
    spec:
      terminationGracePeriodSeconds: 100  # more than --drain-timeout and --stop-timeout together
      serviceAccountName: crew
      volumes:
        - name: roster
          projected:
            sources:
              - serviceAccountToken: {audience: roster, path: token}
              - configMap: {name: roster-ca}
      containers:
        - name: worker
          image: REGISTRY/crew:1
          command:
            - /opt/roster/bin/rosterctl
            - work
            - --bootstrap=roster-nodes.roster  # the headless Service, in the namespace roster
            - --group=crew
            - --topic=bots
            - --name=$(POD_NAME)
            - --drain-timeout=80s  # more than the rebalance delay
            - --session-timeout=45s  # more than DNS takes to return a replaced node's address
            - --metrics-address=:9096
            - --
            - /app/run-bot
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: ROSTER_CA_FILE, value: /var/run/secrets/roster/ca.crt}
            - {name: ROSTER_TOKEN_FILE, value: /var/run/secrets/roster/token}
          ports:
            - {name: metrics, containerPort: 9096}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 50m}  # without a request, a busy machine starves the heartbeats
          volumeMounts:
            - {name: roster, mountPath: /var/run/secrets/roster, readOnly: true}
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
