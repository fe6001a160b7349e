apiVersion: v2
name: chronik
description: A Kafka-compatible event log that never loses an acknowledged message
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.28.0-0"
keywords: [kafka, event-log, streaming]
