apiVersion: v2
name: roster
description: A replicated coordinator for consumer groups, which gives every shard exactly one owner
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
