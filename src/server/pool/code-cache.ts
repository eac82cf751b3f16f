/**
 * Caches V8's bytecode on disk between starts. One file holds the bytecode of all scripts of an installation:
 *
 *     [[path, digest, length, isEarly], …] as a line of JSON │ the first script's code │ the second's │ …
 *
 * Invariants:
 * - V8 verifies only the source's length, and not the bytecode. So bytecode is used only if a digest over the Node
 *   build, the source and the bytecode matches.
 * - Nothing is saved once V8 has flushed bytecode, as it does for functions that haven't run for some garbage
 *   collections. The file would lack the startup code, and no later start would repair it, since no script is missing.
 * - Code from an early save is saved again when a later command exits. On a busy machine, the early save may come
 *   before the startup code has run.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { Script } from 'node:vm';
import { readCodeFile, writeCodeFile } from './code-file.js';

/** Part of every digest. Files without it may have been saved after a flush, and must not be used. */
const FORMAT = 'unflushed';

interface Entry {
  readonly digest: string;
  readonly code: Buffer;
  /** True if the command that saved it was still running. */
  readonly isEarly: boolean;
}

let flushWatches = 0;

export class CodeCache {
  private readonly node = nodeIdentity();
  private readonly path: string;
  private readonly entries: Map<string, Entry>;
  private readonly compiled = new Map<string, { readonly source: Buffer; readonly script: Script }>();
  private readonly hasFlushed = watchForFlush();
  private hasMissed = false;
  private hasEarlyCode = false;

  constructor(folder: string, installation: string) {
    this.path = join(folder, `${this.digestOf(installation).slice(0, 16)}.code`);
    this.entries = entriesOf(readCodeFile(this.path));
  }

  compile(filename: string, source: Buffer): Script {
    const entry = this.entries.get(filename);
    const isSound = entry !== undefined && entry.digest === this.digestOf(source, entry.code);
    const script = new Script(source.toString(), { filename, ...(isSound && { cachedData: entry.code }) });
    this.hasMissed ||= script.cachedDataRejected !== false;
    this.hasEarlyCode ||= entry?.isEarly === true;
    this.compiled.set(filename, { source, script });
    return script;
  }

  /** Writes the file if it lacked a script. A later call saves more, because V8 compiles a function when it first runs. */
  save(when: 'early' | 'exit'): void {
    const isEarly = when === 'early';
    const isWanted = this.hasMissed || (this.hasEarlyCode && !isEarly);
    // After a change of V8's flags, the code would be of no use to the next start.
    if (!isWanted || nodeIdentity() !== this.node || this.hasFlushed()) return;
    writeCodeFile(this.path, () => {
      for (const [filename, { source, script }] of this.compiled) {
        const code = script.createCachedData();
        this.entries.set(filename, { digest: this.digestOf(source, code), code, isEarly });
      }
      return bytesOf([...this.entries].filter(([filename]) => existsSync(filename)));
    });
  }

  private digestOf(...parts: readonly (Buffer | string)[]): string {
    const hash = createHash('sha256').update(FORMAT).update(this.node);
    for (const part of parts) hash.update(part);
    return hash.digest('hex');
  }
}

/**
 * Runs a canary function once, before all cached scripts. Its bytecode is then the oldest, so V8 flushes it first.
 * Returns a function that tells whether the canary has lost its bytecode.
 */
function watchForFlush(): () => boolean {
  // V8 would share the function between scripts of the same name and source.
  const script = new Script('() => [0]', { filename: `flush-watch-${(flushWatches += 1)}` });
  script.runInThisContext()();
  const { length } = script.createCachedData();
  return () => script.createCachedData().length < length;
}

/** The tag stands for V8's version, its flags and the processor's features. */
function nodeIdentity(): string {
  return [process.execPath, process.version, process.arch, cachedDataVersionTag()].join('\0');
}

function bytesOf(entries: readonly (readonly [string, Entry])[]): Buffer {
  const list = entries.map(([filename, { digest, code, isEarly }]) => [filename, digest, code.length, isEarly]);
  return Buffer.concat([Buffer.from(`${JSON.stringify(list)}\n`), ...entries.map(([, { code }]) => code)]);
}

/** Parses the file. Lengths needn't be validated: a wrong length only makes digests mismatch. */
function entriesOf(bytes: Buffer | undefined): Map<string, Entry> {
  const entries = new Map<string, Entry>();
  if (bytes === undefined) return entries;
  let at = bytes.indexOf('\n') + 1;
  try {
    for (const [filename, digest, length, isEarly] of JSON.parse(bytes.toString('utf8', 0, at))) {
      entries.set(filename, { digest, code: bytes.subarray(at, at + length), isEarly });
      at += length;
    }
    return entries;
  } catch {
    return new Map();
  }
}
