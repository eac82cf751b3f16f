/** One regex engine for a test file, so that tests over thousands of filters compile each pattern once. */
import type { RegexEngine } from '../../../src/engine/filter/text/regex.js';
import { rustRegexEngine } from '../../../src/engine/filter/text/rust-regex.js';
import { loadRegexModule } from '../../../workers/regex-module.js';

export const cachedRegexEngine: RegexEngine = rustRegexEngine(loadRegexModule());
