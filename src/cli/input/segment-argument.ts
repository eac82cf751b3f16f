/**
 * The segment file argument and the options for reading it, shared by all commands that take one.
 */
import { basename, dirname, resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { StoreRoot } from '../../core/store-root.js';
import { SEGMENT_FORMAT_NAMES, SEGMENT_FORMATS, type StoredFormatName } from '../../engine/segment/formats.js';
import { offsetsNamed } from '../../engine/source/files/segment-name.js';
import { openFile } from '../../engine/source/files/stored-file.js';
import type { SegmentInput } from '../../api/scan-request.js';
import { countOf } from '../command-output.js';
import { addOptions } from '../help.js';
import { type EachPath, eachPathOf } from './each-path.js';
import { partitionIn } from './partition-folder.js';
import { formatOf, partitionOf } from './segment-format.js';

/** The parsed options. */
export interface SegmentArguments {
  readonly format?: string;
  readonly baseOffset?: string;
  readonly verify?: boolean;
  readonly unsealed?: boolean;
}

/** Creates a command that takes a segment file. */
export function segmentCommand(program: Command, name: string): Command {
  return segmentOptions(program.command(name).argument('<file>', 'segment file'));
}

/** Adds the options for reading a segment to a command. */
export function segmentOptions(command: Command): Command {
  const counted = SEGMENT_FORMAT_NAMES.filter((name) => SEGMENT_FORMATS[name].countsOffsets === true);
  return addOptions(command, 'files', [
    new Option(
      '--format <name>',
      `${SEGMENT_FORMAT_NAMES.toSorted().join(', ')}; default: detected from the first bytes`,
    ),
    new Option('--base-offset <offset>', `${counted.join(', ')}: offset of the first record`).default('0'),
    new Option('--verify', 'take a Kafka CRC of 0 for damage too; by default, every other checksum is verified'),
    new Option('--no-verify', "don't verify checksums"),
    new Option('--unsealed', "a broker is still writing to the file, so an unfinished end isn't damage"),
  ]);
}

/** The parsed options of a command that reads every form of input. */
export interface InputArguments extends SegmentArguments {
  readonly skipPrefix?: boolean;
  readonly each?: EachPath;
}

/** Adds `--skip-prefix` and `--each`, for commands that also read text inputs. */
export function inputOptions(command: Command): Command {
  return addOptions(command, 'files', [
    new Option('--skip-prefix', 'skip the text that Docker, Kubernetes or syslog put before each line'),
    new Option('--each <path>', "take the records from a list inside each JSON document, such as Records or '.items[]'")
      .argParser(parseEach)
      .conflicts('skipPrefix'),
  ]);
}

function parseEach(text: string): EachPath {
  const path = eachPathOf(text);
  if (path !== undefined) return path;
  throw new InvalidArgumentError("Write only a path, such as Records, '.items[]' or '.hits.hits[]._source'.");
}

/** The store under which a local engine finds the file. */
export function storeOf(file: string): Readonly<Record<string, StoreRoot>> {
  return { file: { folder: dirname(resolve(file)) } };
}

/** Returns the file as a request's segment, with its partition. Refuses a file that isn't a segment. */
export function segmentOf(
  file: string,
  options: SegmentArguments,
): { readonly segment: SegmentInput; readonly partitionId: number } {
  const { format, partitionId } = readAs(file, options.format);
  const { isAlwaysSealed, countsOffsets = false } = SEGMENT_FORMATS[format];
  return {
    partitionId,
    segment: {
      format,
      store: 'file',
      path: basename(file),
      sealed: options.unsealed !== true || isAlwaysSealed,
      ...(options.verify !== undefined && { verify_checksums: options.verify }),
      ...(countsOffsets ? { base_offset: countOf(options.baseOffset ?? '0', '--base-offset') } : {}),
    },
  };
}

function readAs(file: string, named: string | undefined): { format: StoredFormatName; partitionId: number } {
  using source = openFile(file);
  const format = formatOf(file, source, named);
  // Take the partition from the folder name only for a broker's segment: `exports-2026/orders.log` isn't in 2026.
  const isInLog = offsetsNamed([basename(file)], 'log').length > 0 && SEGMENT_FORMATS[format].partitionOf === undefined;
  return { format, partitionId: isInLog ? (partitionIn(dirname(file))?.id ?? 0) : partitionOf(source, format) };
}
