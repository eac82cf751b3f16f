/** The options of `winnow grep`, as the command line gives them. */
import type { FilterArguments } from '../filter-options.js';
import type { SegmentArguments } from '../input/segment-argument.js';
import type { UntilArgument } from './until-option.js';

export interface GrepArguments extends SegmentArguments, FilterArguments, UntilArgument {
  readonly count?: boolean;
  readonly maxCount?: string;
  readonly invertMatch?: boolean;
  readonly filesWithMatches?: boolean;
  readonly withFilename?: boolean;
  readonly lineNumber?: boolean;
  readonly json?: boolean;
  readonly follow?: boolean;
  readonly strict?: boolean;
  readonly color: 'auto' | 'always' | 'never';
}
