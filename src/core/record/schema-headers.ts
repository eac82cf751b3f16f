/** The headers in which serializers name the schema of a payload or a key (docs/contract/schema-payloads.md). */

/** One value for each of these headers, such as its name or the index of its decoded value. */
export interface SchemaHeaders<Header> {
  readonly confluent: Header;
  /** Apicurio writes one of these two ids, and for Protobuf the name of the message. */
  readonly globalId: Header;
  readonly contentId: Header;
  readonly messageType: Header;
}

export const PAYLOAD_SCHEMA_HEADERS: SchemaHeaders<string> = {
  confluent: '__value_schema_id',
  globalId: 'apicurio.value.globalId',
  contentId: 'apicurio.value.contentId',
  messageType: 'apicurio.protobuf.type',
};

export const KEY_SCHEMA_HEADERS: SchemaHeaders<string> = {
  confluent: '__key_schema_id',
  globalId: 'apicurio.key.globalId',
  contentId: 'apicurio.key.contentId',
  messageType: 'apicurio.protobuf.type.key',
};
