/**
 * Keeps V8's bytecode from one start to the next. One file has that of all scripts of an installation:
 *
 *     [[path, digest, length], …] as a line of JSON │ the first script's code │ the second's │ …
 *
 * Invariant: V8 checks neither the code nor more of its source than the length. So it gets code only if the digest of
 * this Node, the source and the code is right.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { Script } from 'node:vm';
import { readCodeFile, writeCodeFile } from './code-file.js';

interface Entry {
  readonly digest: string;
  readonly code: Buffer;
}

export class CodeCache {
  private readonly node = nodeIdentity();
  private readonly path: string;
  private readonly entries: Map<string, Entry>;
  private readonly compiled = new Map<string, { readonly source: Buffer; readonly script: Script }>();
  private hasMissed = false;

  constructor(folder: string, installation: string) {
    this.path = join(folder, `${this.digestOf(installation).slice(0, 16)}.code`);
    this.entries = entriesOf(readCodeFile(this.path));
  }

  compile(filename: string, source: Buffer): Script {
    const entry = this.entries.get(filename);
    const isSound = entry !== undefined && entry.digest === this.digestOf(source, entry.code);
    const script = new Script(source.toString(), { filename, ...(isSound && { cachedData: entry.code }) });
    this.hasMissed ||= script.cachedDataRejected !== false;
    this.compiled.set(filename, { source, script });
    return script;
  }

  /** Writes the file if it lacked a script. Call it last, because V8 compiles a function only when it first runs. */
  save(): void {
    // After a change of V8's flags, the code would be of no use to the next start.
    if (!this.hasMissed || nodeIdentity() !== this.node) return;
    writeCodeFile(this.path, () => {
      for (const [filename, { source, script }] of this.compiled) {
        const code = script.createCachedData();
        this.entries.set(filename, { digest: this.digestOf(source, code), code });
      }
      return bytesOf([...this.entries].filter(([filename]) => existsSync(filename)));
    });
  }

  private digestOf(...parts: readonly (Buffer | string)[]): string {
    const hash = createHash('sha256').update(this.node);
    for (const part of parts) hash.update(part);
    return hash.digest('hex');
  }
}

/** The tag stands for V8's version, its flags and the processor's features. */
function nodeIdentity(): string {
  return [process.execPath, process.version, process.arch, cachedDataVersionTag()].join('\0');
}

function bytesOf(entries: readonly (readonly [string, Entry])[]): Buffer {
  const list = entries.map(([filename, { digest, code }]) => [filename, digest, code.length]);
  return Buffer.concat([Buffer.from(`${JSON.stringify(list)}\n`), ...entries.map(([, { code }]) => code)]);
}

/** A wrong length only leads to wrong digests. */
function entriesOf(bytes: Buffer | undefined): Map<string, Entry> {
  const entries = new Map<string, Entry>();
  if (bytes === undefined) return entries;
  let at = bytes.indexOf('\n') + 1;
  try {
    for (const [filename, digest, length] of JSON.parse(bytes.toString('utf8', 0, at))) {
      entries.set(filename, { digest, code: bytes.subarray(at, at + length) });
      at += length;
    }
    return entries;
  } catch {
    return new Map();
  }
}
