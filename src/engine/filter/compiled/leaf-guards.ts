/**
 * Wraps a condition so that it faults if it reads an encrypted field (docs/contract/schema-payloads.md §6), and is
 * unknown if it depends on a value that couldn't be unpacked, such as a Protobuf `Any` (`../term-packed.ts`). Few
 * records have either, so a filter is compiled a second time with these guards, and only such records pay for them.
 */
import { MATCH, UNKNOWN } from '../../../core/record/truth.js';
import { NO_REASON, UNKNOWN_SCHEMA } from '../../../core/record/verdict.js';
import { type Leaf, type LoweredFilter, unpacks } from '../ir.js';
import { loneSearchOf } from '../term.js';
import { packedCause, type PackedOf } from '../term-packed.js';
import { type LeafRead, readsOf } from '../term-reads.js';
import type { SearchParts } from './expression/record-search.js';
import type { Test } from './leaf-tests.js';
import { FAULTED } from './record.js';

export function guardedTest(filter: LoweredFilter, leaf: Leaf, test: Test, parts: SearchParts): Test {
  const { record } = parts;
  const checks = readsOf(leaf).map((read) => checkOf(filter, read, parts));
  const isSearch = leaf.node === 'expression' && loneSearchOf(leaf) !== undefined;
  const packedOf: PackedOf = (part) => {
    if (part === 'payload') return parts.payloadOf(filter).packed();
    const key = parts.keyOf(filter);
    return key.load() === NO_REASON ? key.packed() : undefined;
  };
  return () => {
    // The test comes first, because it loads the payload and the key.
    const truth = test();
    if (truth === FAULTED || (isSearch && truth === MATCH)) return truth;
    for (let at = 0; at < checks.length; at++) {
      if (!checks[at]!()) continue;
      record.fault = UNKNOWN_SCHEMA;
      return FAULTED;
    }
    if (!unpacks(filter) || packedCause(leaf, truth, packedOf) === undefined) return truth;
    record.dependsOnPacked = true;
    return UNKNOWN;
  };
}

function checkOf(filter: LoweredFilter, read: LeafRead, parts: SearchParts): () => boolean {
  if (read.part === 'payload') {
    const payload = parts.payloadOf(filter);
    return () => payload.isEncrypted(read);
  }
  const key = parts.keyOf(filter);
  return () => key.load() === NO_REASON && key.isEncrypted(read);
}
