/** The bounds on the schemas that records can name. */

/**
 * How many payload decoders (walkers) compiled filters cache for the schemas and Protobuf messages that records refer
 * to. Each has a few KiB of tables. A topic mixes some hundreds at most, but a registry may declare thousands.
 */
export const SCHEMA_WALKERS_MAX = 512;

/**
 * How many schema GUIDs a worker caches as text, at about 300 bytes each. Garbage can have a new one in every record.
 */
export const GUIDS_KEPT_MAX = 2048;

/**
 * How many unknown schemas one worker task may request from the registry. A scan's task ends at the first, but a
 * preview or a block of extracted columns goes on, and garbage can name another schema in every record.
 */
export const SCHEMAS_WANTED_MAX = 256;
