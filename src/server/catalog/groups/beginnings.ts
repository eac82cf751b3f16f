/** Returns the offset at which a Kafka group began a partition, if the catalog knows it. Otherwise the log's start. */
export type Beginnings = (group: string, topic: string, partition: number) => number | undefined;
