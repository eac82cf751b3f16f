/**
 * Proves that a record that a tenant's view can't evaluate doesn't belong to that tenant. The view then counts and
 * skips the record. Otherwise one malformed record that belongs to no tenant would stop the views of all tenants.
 *
 * Invariant: without proof, the record stays a fault. Binary data may contain the tenant, and only lack its schema.
 */
import { MARK_KEY_LAST } from '../../../core/record/record-marks.js';
import { MATCH } from '../../../core/record/truth.js';
import { FOREIGN_CODEC, isDataFault, MALFORMED, type Reason, SCHEMA_PENDING } from '../../../core/record/verdict.js';
import { isUtf8 } from '../../../core/utf8.js';
import { type Leaf, type LoweredFilter, readsPayload, sourcesOf } from '../ir.js';
import { conjunctsOf } from '../requirement.js';
import type { ProgramParts } from './expression/expression-test.js';
import { lazyTest, type Test } from './leaf-tests.js';
import { FAULTED, type ProgramRecord } from './record.js';

/** The largest payload that is searched for the tenant. With a thousand views, that takes about a second in all. */
const TEXT_BYTES_MAX = 256 * 1024;

const OPEN_OBJECT = 0x7b;

/** True if the current record, on which the filter has this fault, certainly doesn't belong to the tenant. */
export type LacksTenant = (fault: Reason) => boolean;

/** Returns null unless the filter is a tenant's, and validates only records that may match. */
export function lacksTenantTest(
  filter: LoweredFilter,
  leafTest: (leaf: Leaf) => Test,
  parts: ProgramParts,
): LacksTenant | null {
  const condition = conditionOf(filter);
  if (condition === undefined) return null;
  const { record } = parts;
  const test = lazyTest(() => leafTest(condition));
  const decodesKey = sourcesOf(condition).some(({ from }) => from === 'key');
  return (fault) => {
    if (!isDataFault(fault) || fault === SCHEMA_PENDING || (decodesKey && keyMayNeedSchema(parts))) return false;
    record.refill();
    const truth = test();
    if (record.needsGuards) return false;
    if (truth !== FAULTED) return truth !== MATCH;
    return (record.fault === MALFORMED || record.fault === FOREIGN_CODEC) && payloadLacksTenant(filter, record);
  };
}

/** True if the filter reads its tenant from the payload, and the payload is plain text without the tenant's id. */
export function payloadLacksTenant(filter: LoweredFilter, record: ProgramRecord): boolean {
  const condition = conditionOf(filter);
  const tenant = condition && readsPayload(condition) ? tenantIn(condition) : undefined;
  return tenant !== undefined && isTextWithout(tenant, record);
}

function conditionOf({ isOfTenant, validate, root }: LoweredFilter): Leaf | undefined {
  return isOfTenant === true && validate === 'candidates' ? conjunctsOf(root)[0] : undefined;
}

function tenantIn(condition: Leaf): string | undefined {
  const literal = condition.node === 'compare' && condition.op === 'eq' ? condition.literals[0] : undefined;
  return literal?.kind === 'string' || literal?.kind === 'integer' ? String(literal.value) : undefined;
}

function keyMayNeedSchema({ record: { marks, bytes, headersStart, headersEnd }, deps }: ProgramParts): boolean {
  return (marks & MARK_KEY_LAST) !== 0 && bytes[deps.recordKeyStart(bytes, headersStart, headersEnd)] !== OPEN_OBJECT;
}

/** True for a plain text, even an empty one, that has neither the tenant nor an escape that could spell it. */
function isTextWithout(tenant: string, record: ProgramRecord): boolean {
  const { bytes, payloadStart: start, payloadEnd: end } = record;
  if (end - start > TEXT_BYTES_MAX) return false;
  record.countWork(end - start);
  if (!isUtf8(bytes, start, end)) return false;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString();
  const escape = /["\\/\p{Control}]/u.test(tenant) ? '\\' : '\\u';
  return !/[^\P{Control}\t\r\n]/u.test(text) && !text.includes(tenant) && !text.includes(escape);
}
