/** The operations of Kafka's ACLs, by their numbers and as `kafka-acls` spells them. */
export const OPERATIONS = [
  'Unknown',
  'Any',
  'All',
  'Read',
  'Write',
  'Create',
  'Delete',
  'Alter',
  'Describe',
  'ClusterAction',
  'DescribeConfigs',
  'AlterConfigs',
] as const;

export type Operation = (typeof OPERATIONS)[number];

/**
 * Reads Metadata's "authorized operations", which have a bit for each number. Returns undefined if the broker doesn't
 * tell them, which it shows as a negative value.
 */
export function isAuthorized(operations: number, operation: Operation): boolean | undefined {
  return operations < 0 ? undefined : (operations & (1 << OPERATIONS.indexOf(operation))) !== 0;
}
