/**
 * The version that `build_info`, OpenAPI and the command line show. A test checks that it matches `package.json`.
 */
export const VERSION = '0.4.0';
