/** The headers in which Debezium names a row's other key, which may be another tenant's. */

/** When a row's key changes, its delete has the new key in the first, and its create the old key in the second. */
export const KEY_HEADERS: readonly string[] = ['__debezium.newkey', '__debezium.oldkey'];
