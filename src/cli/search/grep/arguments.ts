/** The options of `winnow grep`, as the command line gives them. */
import type { FilterArguments } from '../../filter-options.js';
import type { ClusterArguments } from '../../input/cluster-option.js';
import type { InputArguments } from '../../input/segment-argument.js';
import type { UntilArgument } from '../time-options.js';

export interface GrepArguments extends InputArguments, ClusterArguments, FilterArguments, UntilArgument {
  readonly fixedStrings?: boolean;
  /** The files of `-f`. */
  readonly file?: readonly string[];
  readonly ignoreCase?: boolean;
  readonly since?: string;
  readonly timeField?: string;
  readonly readToEnd?: boolean;
  readonly newest?: boolean;
  readonly select?: string;
  readonly countBy?: string;
  /** In milliseconds. */
  readonly every?: number;
  readonly key?: string;
  readonly byteRate?: string;
  /** In milliseconds. */
  readonly reconnectTimeout?: number;
  readonly latest?: boolean;
  readonly csv?: boolean;
  readonly verbatim?: boolean;
  readonly quiet?: boolean;
  /** False with `--no-messages`. */
  readonly messages: boolean;
  readonly count?: boolean;
  readonly maxCount?: string;
  readonly invertMatch?: boolean;
  readonly filesWithMatches?: boolean;
  readonly withFilename?: boolean;
  readonly lineNumber?: boolean;
  readonly json?: boolean;
  readonly raw?: boolean;
  readonly faults?: boolean;
  readonly follow?: boolean;
  readonly strict?: boolean;
  readonly color: 'auto' | 'always' | 'never';
}
