/** The filter languages, one per line, for the table in `dialects.ts` (docs/internals/architecture.md). */
export { laser } from './laser/dialect.js';
export { net } from './net/dialect.js';
export { iii } from './iii/dialect.js';
export { cel } from './cel/dialect.js';
