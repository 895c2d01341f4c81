# Unmodified Kafka consumers whose partitions move once in a rolling deploy
# (docs/guides/deploys.md). values.yaml has their topic, rebalance delay and ACLs.
#
# The image needs sh, cat, date, sleep, curl and a numeric USER. The consumer uses SASL_SSL and
# OAUTHBEARER, with the first three variables below, and reads the token file for each login.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: billing
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  replicas: 2
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
    spec:
      terminationGracePeriodSeconds: 120  # covers the hook's 90 s and the consumer's shutdown
      serviceAccountName: billing
      volumes:
        - name: roster
          projected:
            sources:
              - serviceAccountToken: {audience: roster, path: token}
              - configMap: {name: roster-ca}
      containers:
        - name: consumer
          image: REGISTRY/billing:1
          env:
            - {name: BOOTSTRAP_SERVERS, value: "roster-nodes.roster:9092"}
            - {name: ROSTER_CA_FILE, value: /var/run/secrets/roster/ca.crt}
            - {name: ROSTER_TOKEN_FILE, value: /var/run/secrets/roster/token}
            - name: DRAIN_URL
              value: https://roster.roster:9095/v1/groups/billing/drain
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
          resources:
            requests: {cpu: 50m}  # without a request, a busy machine starves the heartbeats
          volumeMounts:
            - {name: roster, mountPath: /var/run/secrets/roster, readOnly: true}
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    end=$(($(date +%s) + 90))
                    while [ "$(date +%s)" -lt "$end" ]; do
                      status=$(curl -s -m 5 -o /dev/null -w '%{http_code}' "$DRAIN_URL" \
                        --cacert "$ROSTER_CA_FILE" --oauth2-bearer "$(cat "$ROSTER_TOKEN_FILE")" \
                        -H 'Content-Type: application/json' \
                        -d "{\"host\": \"$POD_IP\", \"wait_for_spare\": true}")
                      case $status in
                        200) exit 0 ;;
                        202 | 429 | 5?? | 000) sleep 1 ;;
                        *) break ;;
                      esac
                    done
                    echo "the drain ended with HTTP status $status" >&2
                    exit 1
