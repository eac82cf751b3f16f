/**
 * Stores the column cache's blocks as files, in a private folder inside `columns.folder`. The configured folder's own
 * permissions and files are left alone.
 *
 * Invariants:
 * - A file appears whole or not at all: it is written under another name, then renamed.
 * - Only files with the names that we give are ever deleted.
 * - After the start, the main thread never blocks on the disk, and a fault of the disk only costs blocks.
 */
import { chmodSync, lstatSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { mkdir, rename, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BlockName } from '../../engine/scan/columns/exchange.js';
import { DISK_UNIT_BYTES, UNWRITTEN_BYTES_MAX } from './limits.js';
import { blockFileLength, blockFileName, blockNamed, encodeBlockFile, readBlockFile } from './block-file.js';
import type { BlockStore } from './block-store.js';
import type { SegmentOrigin } from './origin.js';

const OWN_FOLDER = 'winnow-blocks';
const UNFINISHED = '.part';
const PRIVATE_FOLDER = { recursive: true, mode: 0o700 } as const;

/** A block that an earlier process has left. */
export interface FoundBlock extends BlockName {
  readonly origin: SegmentOrigin;
  readonly space: number;
  readonly writtenAtMs: number;
}

export class FolderBlocks implements BlockStore {
  readonly place: { readonly folder: string };
  readonly bytesMax: number;
  private readonly onFault: (fault: unknown) => void;
  private readonly undeleted = new Set<string>();
  private queue: Promise<unknown> = Promise.resolve();
  private unwrittenBytes = 0;

  /** Creates the folder if it is missing. Throws if it can't be made private. */
  constructor(parent: string, bytesMax: number, onFault: (fault: unknown) => void) {
    const folder = join(parent, OWN_FOLDER);
    mkdirSync(folder, PRIVATE_FOLDER);
    const stats = lstatSync(folder);
    // Whoever can write a block can hide records from scans.
    if (!stats.isDirectory() || stats.uid !== (process.geteuid?.() ?? stats.uid)) {
      throw new Error(`${folder} is a link, or belongs to another user`);
    }
    chmodSync(folder, PRIVATE_FOLDER.mode);
    this.place = { folder };
    this.bytesMax = bytesMax;
    this.onFault = onFault;
  }

  /** Lists the blocks at the start, oldest first. It reads one file of each segment, and deletes what it can't use. */
  list(): FoundBlock[] {
    const { folder } = this.place;
    const origins = new Map<string, SegmentOrigin>();
    const found: FoundBlock[] = [];
    for (const fileName of readdirSync(folder)) {
      const isUnfinished = fileName.endsWith(UNFINISHED);
      const name = blockNamed(isUnfinished ? fileName.slice(0, -UNFINISHED.length) : fileName);
      const stats = name && lstatSync(join(folder, fileName), { throwIfNoEntry: false });
      if (name === undefined || stats?.isFile() !== true) continue;
      const origin = isUnfinished ? undefined : (origins.get(name.segmentKey) ?? readBlockFile(folder, name)?.origin);
      if (origin === undefined) {
        rmSync(join(folder, fileName), { force: true });
      } else {
        origins.set(name.segmentKey, origin);
        found.push({ ...name, origin, space: onDisk(stats.size), writtenAtMs: stats.mtimeMs });
      }
    }
    return found.sort((a, b) => a.writtenAtMs - b.writtenAtMs);
  }

  /** False while too many bytes wait to be written, or while files that couldn't be deleted still take up space. */
  get isReady(): boolean {
    return this.unwrittenBytes < UNWRITTEN_BYTES_MAX && this.undeleted.size === 0;
  }

  spaceFor(length: number, origin: SegmentOrigin): number {
    return onDisk(blockFileLength(length, origin));
  }

  async write(name: BlockName, bytes: Uint8Array, origin: SegmentOrigin): Promise<boolean> {
    const space = this.spaceFor(bytes.length, origin);
    this.unwrittenBytes += space;
    const isWritten = await this.inTurn(() => this.put(this.pathOf(name), encodeBlockFile(name, { origin, bytes })));
    this.unwrittenBytes -= space;
    return isWritten;
  }

  remove(name: BlockName): void {
    void this.inTurn(() => this.delete(this.pathOf(name)));
  }

  settle(): Promise<boolean> {
    return this.inTurn(async () => {
      for (const path of this.undeleted) await this.delete(path);
      return this.undeleted.size === 0;
    });
  }

  private async put(path: string, file: Buffer): Promise<boolean> {
    try {
      // An operator may have deleted the folder to free the disk.
      await mkdir(this.place.folder, PRIVATE_FOLDER);
      await writeFile(path + UNFINISHED, file, { flag: 'wx', mode: 0o600 });
      await rename(path + UNFINISHED, path);
      this.undeleted.delete(path);
      return true;
    } catch (thrown) {
      this.onFault(thrown);
      await this.delete(path + UNFINISHED);
      return false;
    }
  }

  private async delete(path: string): Promise<void> {
    try {
      await unlink(path);
    } catch (thrown) {
      const { code } = thrown as NodeJS.ErrnoException;
      if (code !== 'ENOENT' && code !== 'ENOTDIR') {
        this.undeleted.add(path);
        return this.onFault(thrown);
      }
    }
    this.undeleted.delete(path);
  }

  private pathOf(name: BlockName): string {
    return join(this.place.folder, blockFileName(name));
  }

  private inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.queue.then(work);
    this.queue = result;
    return result;
  }
}

function onDisk(length: number): number {
  return Math.ceil(length / DISK_UNIT_BYTES) * DISK_UNIT_BYTES;
}
