apiVersion: v2
name: winnow
description: Replicas of Winnow over a PostgreSQL catalog, with the listener for Kafka consumers
type: application
version: 0.9.0
appVersion: 0.9.0
