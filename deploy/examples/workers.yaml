# Workers whose shards move once in a rolling deploy (docs/guides/deploys.md). First run:
#   rosterctl group set crew --rebalance-delay 60s
apiVersion: apps/v1
kind: Deployment
metadata:
  name: crew
spec:
  replicas: 20
  selector:
    matchLabels: {app: crew}
  template:
    metadata:
      labels: {app: crew}
    spec:
      terminationGracePeriodSeconds: 100  # more than --drain and --stop-timeout together
      containers:
        - name: worker
          image: REGISTRY/crew:VERSION
          command:
            - rosterctl
            - work
            - --bootstrap=roster:9095
            - --group=crew
            - --topic=bots
            - --name=$(POD_NAME)
            - --drain=80s  # more than the rebalance delay
            - --
            - /app/run-bot
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
