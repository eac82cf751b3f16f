/**
 * Unpacks a zstd stream with the original C library, compiled to WebAssembly (`zstddec`). The build that reads Kafka's
 * batches can't stream. We call the C functions directly, as the wrapper can't wait for input and ignores errors.
 *
 * The library verifies checksums, and bounds its memory by refusing windows over 128 MiB.
 *
 * Node's native zstd is faster, but turns some damage into wrong bytes (`segment/kafka/zstd.ts`). A frame's checksum
 * comes at its end, when records with such bytes would already have been printed.
 */
import { ZSTDDecoder } from 'zstddec/stream';
import { refuse } from '../../core/error-codes.js';
import { STEP_BUFFERS } from './buffer-pool.js';
import { STEP_BYTES } from './limits.js';
import type { ByteChunks } from './bytes.js';

interface Library {
  readonly memory: WebAssembly.Memory;
  malloc(length: number): number;
  free(at: number): void;
  ZSTD_createDCtx(): number;
  ZSTD_freeDCtx(context: number): void;
  /** Returns 0 at the end of a frame, more inside one, or a negative error code. */
  ZSTD_decompressStream(context: number, output: number, input: number): number;
}

const ERRORS: Readonly<Record<number, string>> = {
  16: 'needs a window over 128 MiB. Pipe it through `zstd -dc --long=31`',
  32: 'needs a dictionary. Pipe it through `zstd -dc -D DICTIONARY`',
  64: 'needs more memory than is free',
};

/** The input and the output are each described by three words: address, size and position. */
const DESCRIPTION_BYTES = 12;

let library: Library;

class Loader extends ZSTDDecoder {
  /** The package calls this once, and unbound. */
  override ['_init'](loaded: { readonly instance: WebAssembly.Instance }): void {
    super['_init'](loaded);
    library = loaded.instance.exports as unknown as Library;
  }
}

/** PERF: if there is a `fetch`, the package decodes its own base64 with it, which loads Node's whole HTTP client. */
function loadLibrary(): Promise<void> {
  const descriptor = Object.getOwnPropertyDescriptor(globalThis, 'fetch');
  // The package checks for `fetch` synchronously, so no other code runs while it is missing.
  Reflect.deleteProperty(globalThis, 'fetch');
  try {
    return new Loader().init();
  } finally {
    if (descriptor !== undefined) Object.defineProperty(globalThis, 'fetch', descriptor);
  }
}

export async function* unzstd(source: ByteChunks): ByteChunks {
  await loadLibrary();
  const context = library.ZSTD_createDCtx();
  const described = library.malloc(2 * (DESCRIPTION_BYTES + STEP_BYTES));
  const input = described + 2 * DESCRIPTION_BYTES;
  const output = input + STEP_BYTES;
  // Any call may grow the WebAssembly memory, which detaches all typed arrays over it. So make a new one each time.
  const words = (): Uint32Array => new Uint32Array(library.memory.buffer, described, 6);
  const buffer = STEP_BUFFERS.take();
  let status = 0;
  function* step(part: Buffer): Generator<Buffer> {
    new Uint8Array(library.memory.buffer).set(part, input);
    let read = 0;
    let written = 0;
    while (read < part.length || (written === STEP_BYTES && status > 0)) {
      words().set([input, part.length, read, output, STEP_BYTES, 0]);
      status = library.ZSTD_decompressStream(context, described + DESCRIPTION_BYTES, described);
      if (status < 0) refuse('source_corrupt', `The zstd data ${ERRORS[-status] ?? 'is damaged'}.`);
      read = words()[2]!;
      written = words()[5]!;
      // The output is copied, because another stream may grow the memory while our consumer reads.
      yield buffer.subarray(0, Buffer.from(library.memory.buffer, output, written).copy(buffer));
    }
  }
  try {
    if (context === 0 || described === 0) refuse('too_large', `The zstd data ${ERRORS[64]}.`);
    for await (const bytes of source) {
      for (let at = 0; at < bytes.length; at += STEP_BYTES) yield* step(bytes.subarray(at, at + STEP_BYTES));
    }
    if (status > 0) refuse('source_corrupt', 'The zstd data is cut off.');
  } finally {
    STEP_BUFFERS.giveBack(buffer);
    library.free(described);
    library.ZSTD_freeDCtx(context);
  }
}
