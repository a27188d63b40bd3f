title: Kafka
description: Consumer groups and partitions, as kafka_exporter and the OpenTelemetry Collector report them.
meanings:
  measures:
    - {kind: queue_lag, title: consumer lag, subject: object, service: [consumergroup, group], instance: [topic], metric: kafka_consumergroup_lag, priority: 1}
    - {kind: queue_lag, title: consumer lag, subject: object, service: [consumergroup, group], instance: [topic], metric: kafka_consumer_group_lag}
    - {kind: faults, title: under-replicated partitions, subject: process, product: kafka, metric: kafka_topic_partition_under_replicated_partition}
