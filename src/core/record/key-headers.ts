/** Debezium's headers for a changed primary key. They reveal a row's other key, which may be another tenant's. */

/** A key change is a delete with the header `newkey`, followed by a create with the header `oldkey`. */
export const KEY_HEADERS: readonly string[] = ['__debezium.newkey', '__debezium.oldkey'];
