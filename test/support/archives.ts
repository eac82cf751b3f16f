/** Damaged and unusual gzip and zstd files, with the text that a command must find in each, and its message. */
import { createHash } from 'node:crypto';
import { gzipSync, zstdCompressSync } from 'node:zlib';

export interface Archive {
  readonly bytes: Buffer;
  /** All the lines. If `isPartial`, the command finds only some of the first. */
  readonly text: string;
  readonly isPartial?: true;
  readonly trouble?: string;
}

const hexOf = (n: number): string => createHash('md5').update(String(n)).digest('hex');
const lineOf = (n: number): string => `{"n":${n},"id":"${hexOf(n)}","pad":"${'x'.repeat(300 + (n % 7))}"}\n`;

const FEW = lineOf(1) + lineOf(2);
/** More than one chunk, and several steps when it is packed. */
const MANY = Array.from({ length: 13_000 }, (_, n) => lineOf(n)).join('');
const LONG = `${FEW}{"a":"${'y'.repeat(4_600_000)}"}\n${FEW}`;

const join = (...parts: readonly (Buffer | string)[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));

/** A negative position counts from the end. */
function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[(at + copy.length) % copy.length]! ^= 0xff;
  return copy;
}

/** A frame of raw blocks without a checksum (RFC 8878). Its window has 2^`windowLog` bytes. */
function zstdFrame(text: string, windowLog: number = 17): Buffer {
  const blockBytes = 100_000;
  const parts = [Buffer.of(0x28, 0xb5, 0x2f, 0xfd, 0, (windowLog - 10) << 3)];
  for (let at = 0; at === 0 || at < text.length; at += blockBytes) {
    const block = Buffer.from(text.slice(at, at + blockBytes));
    const header = Buffer.alloc(3);
    header.writeUIntLE((block.length << 3) | Number(at + blockBytes >= text.length), 0, 3);
    parts.push(header, block);
  }
  return Buffer.concat(parts);
}

const [few, many] = [gzipSync(FEW), gzipSync(MANY)];
const damaged = (why: string): string => `The gzip data is damaged (${why}).`;
const GZIP_CUT = 'The gzip data is cut off.';

export const GZIP_ARCHIVES: Readonly<Record<string, Archive>> = {
  whole: { bytes: many, text: MANY },
  empty: { bytes: gzipSync(''), text: '' },
  'several members': { bytes: join(few, gzipSync(''), many, few), text: FEW + MANY + FEW },
  'a line longer than a buffer': { bytes: gzipSync(LONG), text: LONG },
  'padded with zeros': { bytes: join(few, Buffer.alloc(300_000)), text: FEW },
  'cut in its header': { bytes: few.subarray(0, 5), text: '', trouble: GZIP_CUT },
  'cut in its data': { bytes: many.subarray(0, -999), text: MANY, isPartial: true, trouble: GZIP_CUT },
  'cut in its trailer': { bytes: many.subarray(0, -3), text: MANY, trouble: GZIP_CUT },
  'cut in a second header': { bytes: join(few, few.subarray(0, 1)), text: FEW, trouble: GZIP_CUT },
  'a wrong checksum': {
    bytes: flipped(many, -6),
    text: MANY,
    isPartial: true,
    trouble: damaged('incorrect data check'),
  },
  'a wrong length': { bytes: flipped(few, -1), text: '', trouble: damaged('incorrect length check') },
  'trailing garbage': {
    bytes: join(many, 'garbage'),
    text: MANY,
    isPartial: true,
    trouble: damaged('incorrect header check'),
  },
  'a member after zeros': {
    bytes: join(many, Buffer.alloc(9), few),
    text: MANY,
    trouble: damaged('bytes after its end'),
  },
};

/** Written by the zstd command, with a checksum. */
const CHECKED = Buffer.from('KLUv/QRYgQAAeyJhIjoxfQp7ImEiOjJ9Cu7trPI=', 'base64');
const CHECKED_TEXT = '{"a":1}\n{"a":2}\n';
const SKIPPABLE = Buffer.from('502a4d1803000000616263', 'hex');
const [ZSTD_CUT, ZSTD_DAMAGED] = ['The zstd data is cut off.', 'The zstd data is damaged.'];

export const ZSTD_ARCHIVES: Readonly<Record<string, Archive>> = {
  whole: { bytes: zstdFrame(MANY), text: MANY },
  empty: { bytes: zstdFrame(''), text: '' },
  'several frames': { bytes: join(CHECKED, zstdFrame(MANY), CHECKED), text: CHECKED_TEXT + MANY + CHECKED_TEXT },
  'skippable frames': { bytes: join(SKIPPABLE, CHECKED, SKIPPABLE), text: CHECKED_TEXT },
  'only a skippable frame': { bytes: SKIPPABLE, text: '' },
  'a line longer than a buffer': { bytes: zstdFrame(LONG), text: LONG },
  'cut in its data': { bytes: zstdFrame(MANY).subarray(0, -999), text: MANY, isPartial: true, trouble: ZSTD_CUT },
  'cut in its checksum': { bytes: CHECKED.subarray(0, -1), text: CHECKED_TEXT, trouble: ZSTD_CUT },
  'a wrong checksum': { bytes: join(zstdFrame(FEW), flipped(CHECKED, -1)), text: FEW, trouble: ZSTD_DAMAGED },
  'trailing garbage': { bytes: join(zstdFrame(MANY), 'garbage'), text: MANY, trouble: ZSTD_DAMAGED },
  'cut in a second magic number': {
    bytes: join(CHECKED, CHECKED.subarray(0, 2)),
    text: CHECKED_TEXT,
    trouble: ZSTD_CUT,
  },
  'cut in a skippable frame': {
    bytes: join(CHECKED, SKIPPABLE.subarray(0, -1)),
    text: CHECKED_TEXT,
    trouble: ZSTD_CUT,
  },
  'one stray byte': { bytes: join(CHECKED, '\n'), text: CHECKED_TEXT, trouble: ZSTD_DAMAGED },
  'frames that state their size, in 1, 2 and 4 bytes': {
    bytes: join(...[CHECKED_TEXT, FEW, FEW.repeat(200)].map((text) => zstdCompressSync(text))),
    text: CHECKED_TEXT + FEW.repeat(201),
  },
  'a dictionary': {
    bytes: Buffer.from('28b52ffd015807010000', 'hex'),
    text: '',
    trouble: 'The zstd data needs a dictionary. Pipe it through `zstd -dc -D DICTIONARY`.',
  },
  'the largest window': { bytes: zstdFrame(FEW, 27), text: FEW },
  'a huge window': {
    bytes: zstdFrame(FEW, 30),
    text: '',
    trouble: 'The zstd data needs a window over 128 MiB. Pipe it through `zstd -dc --long=31`.',
  },
};
