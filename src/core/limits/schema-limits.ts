/** Bounds on reader schemas, and on the schemas that a payload's prefix can name. */

/**
 * The steps that matching one writer schema with a reader schema may take. A schema of 1 MiB has about 40,000 types.
 * More steps come only from unions whose branches multiply, or from defaults that are made of other defaults.
 */
export const RESOLUTION_STEPS_MAX = 262_144;

/** How deep that matching may recurse. A schema has 64 levels, and a default can add as many. */
export const RESOLUTION_DEPTH_MAX = 160;

/**
 * How many walkers a program keeps for Protobuf messages that only prefixes name. Each has its own tables. A topic
 * mixes a few kinds of message, but their file may declare thousands.
 */
export const MESSAGE_WALKERS_MAX = 64;
