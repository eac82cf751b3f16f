/** The bound on the schemas that a payload's prefix can name. */

/**
 * How many walkers a program keeps for Protobuf messages that only prefixes name. Each has its own tables. A topic
 * mixes a few kinds of message, but their file may declare thousands.
 */
export const MESSAGE_WALKERS_MAX = 64;
