/** The version that `build_info`, OpenAPI and the command line show. `npm version` sets it. */
export const VERSION = '0.9.0';
