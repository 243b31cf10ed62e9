apiVersion: v2
name: highwater
description: Highwater, a streaming platform compatible with Apache Kafka
type: application
# The version of the whole product. Helm needs it here, so the build and the packages read this line.
version: &version 1.4.0
appVersion: *version
kubeVersion: ">=1.28.0-0"
keywords: [kafka, streaming]
