/**
 * Connects filter programs to the payload walkers and header readers, which `filter/` knows only as interfaces.
 */
import { describeSchemaPath, walkerMakers, type WriterSchema } from '../../codec/codecs.js';
import { mayHaveBytes, mayHideText, mayReadPacked } from '../../codec/hidden-texts.js';
import { rootNamesOf } from '../../codec/schema-roots.js';
import type { Kernel } from '../../../core/kernel.js';
import { ValueTape } from '../../../core/record/value-tape.js';
import type { EvaluationLimits } from '../../filter/ir.js';
import type { ProgramDeps } from '../../filter/compiled/deps.js';
import type { OutlineOf } from '../../filter/compiled/table-program.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import { unpackPayload } from '../../segment/compressed-payload.js';
import { HeaderTape } from '../../segment/header-tape.js';
import { recordKeyStart } from '../../segment/kafka/stored-record.js';
import { headerReader } from '../../segment/kernel-headers.js';

/** Returns what `compileProgram` needs, using the kernel if one is given. A worker's programs share one `tape`. */
export function programInputs(
  regex: RegexEngine,
  limits: EvaluationLimits,
  kernel?: Kernel,
  tape = kernel?.tape ?? new ValueTape(),
): ProgramDeps<WriterSchema> {
  const headers = new HeaderTape();
  return {
    regex,
    limits,
    tape,
    ...walkerMakers(kernel),
    portable: { ...walkerMakers(), makeHeaders: (keys) => headerReader(keys, undefined) },
    readBuffer: kernel?.readBuffer,
    nested: () => programInputs(regex, limits, kernel?.spare),
    unpackPayload,
    mayHideText,
    mayReadPacked,
    mayHaveBytes,
    writeHeadersTape: (...block) => headers.writeTape(...block),
    someHeader: (bytes, start, end, keyStart, test) => headers.some(bytes, start, end, keyStart, test),
    recordKeyStart,
    makeHeaders: (keys) => headerReader(keys, kernel),
  };
}

/** Describes a schema's fields for views with `as_table`. SAFETY: with `programInputs`, each is a `WriterSchema`. */
export const outlineOf: OutlineOf = (schema) => ({
  describe: (path) => describeSchemaPath(schema as WriterSchema, path, true),
  rootNames: rootNamesOf(schema as WriterSchema),
});
