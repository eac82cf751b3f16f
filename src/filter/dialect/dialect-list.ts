/** The filter languages, one per line. `dialects.ts` builds the table. To add one, see docs/new-language.md. */
export { laser } from './laser/dialect.js';
export { net } from './net/dialect.js';
export { iii } from './iii/dialect.js';
export { cel } from './cel/dialect.js';
