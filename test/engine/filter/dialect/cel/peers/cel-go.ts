/** Asks cel-go for the values of expressions, through the program in `cel-go/` that `npm run test:setup` builds. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Download } from '../../../../../setup/download.js';
import { cacheFolder } from '../../../../../support/installed.js';
import type { PeerValue, Question } from './compare.js';
import { DESCRIPTOR_SET, messageTypeOf } from './records.js';

const SOURCES = 'test/engine/filter/dialect/cel/peers/cel-go';
const FOLDER = cacheFolder('cel-go');
const PROGRAM = join(FOLDER, 'cel-go');

export const CEL_GO: Download = {
  what: 'cel-go',
  tool: 'Go',
  folder: FOLDER,
  sources: ['go.mod', 'go.sum', 'main.go'].map((file) => `${SOURCES}/${file}`),
  commands: [['go', '-C', SOURCES, 'build', '-buildvcs=false', '-o', PROGRAM]],
};

/** One operation inside an expression. `name` is a function, a macro, or an operator such as `_/_` or `_._`. */
export interface Step {
  readonly name: string;
  /** A method's target comes first. For a loop, this is only what it goes over. */
  readonly operands: readonly PeerValue[];
  readonly result: PeerValue;
}

export interface Answer {
  readonly result: PeerValue;
  readonly steps: readonly Step[];
}

export function askCelGo(questions: readonly Question[]): Answer[] {
  const input = JSON.stringify({
    descriptorSet: Buffer.from(DESCRIPTOR_SET).toString('base64'),
    questions: questions.map(({ text, record: { format, payload, headers } }) => ({
      text,
      messageType: format === 'json' ? '' : messageTypeOf(format),
      payload: Buffer.from(payload).toString('base64'),
      headers: JSON.stringify(headers),
    })),
  });
  return JSON.parse(execFileSync(PROGRAM, { input, encoding: 'utf8', maxBuffer: Infinity })) as Answer[];
}
