/**
 * Decides whether a caller may read the place that a path in a store really leads to (docs/operating/access-control.md
 * "Grants").
 *
 * The caller's grants were checked against the requested path. If that resolves to another path, they must cover it
 * too. Whatever the path, the file must not belong to a topic that the caller is denied.
 */
import { relative, sep } from 'node:path';
import { storeGrantFor } from '../../../core/access/advice.js';
import { refuseDenied } from '../../../core/access/caller.js';
import { type GrantPattern, isGranted } from '../../../core/access/grant-pattern.js';
import { refuse } from '../../../core/error-codes.js';
import { findTopicsOfFile, type StoreRoots } from './file-topics.js';

/** A caller's `store:` grants, and the topics that it is denied. Undefined if nothing limits the caller. */
export type StoreGrants = Readonly<Record<'paths' | 'deniedTopics', readonly GrantPattern[]>> | undefined;

/**
 * Kubernetes keeps the files of a volume in a folder such as `..2026_01_31_08_00_00.1`, and links to them through `..data`.
 * Neither folder counts as part of a file's name in the store.
 */
const VOLUME_FOLDERS = /(?<=^|\/)\.\.(data|\d{4}(_\d\d){5}\.\d+)(\/|$)/g;

/** Returns a real path as it is known in the store at `realRoot`. */
export function nameInStore(realRoot: string, real: string): string {
  return relative(realRoot, real).replaceAll(sep, '/').replace(VOLUME_FOLDERS, '').replace(/\/$/, '');
}

/** Throws `forbidden` unless the resolved path `resolvedPath` is the requested path `requestedPath`, or is covered by the grants. */
export function checkLink(
  grants: StoreGrants,
  store: string,
  requestedPath: string,
  resolvedPath: string,
  field: string,
): void {
  if (
    grants === undefined ||
    resolvedPath === requestedPath.replace(VOLUME_FOLDERS, '') ||
    isGranted(grants.paths, store, resolvedPath)
  )
    return;
  refuse(
    'forbidden',
    'A link in the store leads to a place that your API key or token may not read. It needs a store grant for ' +
      `the link's target, and ${storeGrantFor(store, '')}* covers all.`,
    { field },
  );
}

/** Throws `forbidden` if the file at the absolute `path` may belong to a denied topic. The refusal names no topic. */
export function checkDenials(grants: StoreGrants, path: string, stores: StoreRoots): void {
  if (grants === undefined || grants.deniedTopics.length === 0) return;
  if (findTopicsOfFile(path, stores).some(({ stream, topic }) => isGranted(grants.deniedTopics, stream, topic)))
    refuseDenied('source:read');
}
