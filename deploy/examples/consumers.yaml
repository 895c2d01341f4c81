# Unmodified Kafka consumers whose partitions move once in a rolling deploy
# (docs/guides/deploys.md). The image needs sh and curl. First run:
#   rosterctl group set billing --rebalance-delay 60s
apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  replicas: 10
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
    spec:
      terminationGracePeriodSeconds: 120  # covers the hook's 90 s and the consumer's shutdown
      containers:
        - name: consumer
          image: REGISTRY/billing:VERSION
          env:
            - name: DRAIN_URL
              value: http://roster:9095/v1/groups/billing/drain
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    end=$(($(date +%s) + 90))
                    while [ "$(date +%s)" -lt "$end" ]; do
                      status=$(curl -sL -m 5 -o /dev/null -w '%{http_code}' "$DRAIN_URL" \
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
