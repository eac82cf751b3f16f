/** Tells from a folder's path which partition it holds. For example, Kafka's `orders-3` is partition 3 of `orders`. */
import { realpathSync } from 'node:fs';
import { sep } from 'node:path';
import type { StoreLayout, StoreRoot } from '../../core/store-root.js';

const PARTITION_PATHS: readonly (readonly [StoreLayout, RegExp])[] = [
  ['iggy', /^(?<root>.*\/)streams\/(?<stream>\d+)\/topics\/(?<topic>\d+)\/partitions\/(?<id>0|[1-9]\d{0,8})$/],
  ['kafka', /^(?<root>.*\/)(?<topic>[^/]+)-(?<id>0|[1-9]\d{0,8})$/],
  ['winnow', /^(?<root>.*\/)(?<stream>[^/]+)\/(?<topic>[^/]+)\/(?<id>0|[1-9]\d{0,8})$/],
];

interface PartitionFolder {
  readonly root: StoreRoot;
  readonly stream: string | undefined;
  readonly topic: string;
  readonly id: number;
}

export function partitionIn(folder: string): PartitionFolder | undefined {
  const path = realpathSync(folder).replaceAll(sep, '/');
  for (const [layout, pattern] of PARTITION_PATHS) {
    const { root, stream, topic, id } = pattern.exec(path)?.groups ?? {};
    if (root !== undefined)
      return { root: { folder: realpathSync(root), layout }, stream, topic: topic!, id: Number(id) };
  }
  return undefined;
}
