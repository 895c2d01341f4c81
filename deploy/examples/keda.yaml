# Scales the Deployment of workers.yaml, from which `replicas` should then be removed
# (docs/guides/deploys.md). Prometheus must scrape all of Roster's nodes.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: crew
spec:
  scaleTargetRef: {name: crew}
  minReplicaCount: 2
  maxReplicaCount: 100
  triggers:
    # One worker per 500 units of reported load.
    - type: prometheus
      metadata:
        serverAddress: http://prometheus:9090
        query: max(roster_group_load{group="crew"})
        threshold: "500"
        ignoreNullValues: "false"  # a missing series must not scale in
    # While max_shards (here 200) leaves shards unowned, enough workers for those too. This trigger
    # then drops to 0, so keep minReplicaCount at or above the usual shards / max_shards.
    - type: prometheus
      metadata:
        serverAddress: http://prometheus:9090
        query: >-
          max(roster_group_members{group="crew"}) * 200
          + max(roster_group_unowned_shards{group="crew", reason="limit"} > 0)
        threshold: "200"
