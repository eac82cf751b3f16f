/**
 * The planted mistakes. Each breaks one rule that users rely on, and the comparisons that our tests use must notice.
 * They are grouped by the script in this folder that has to catch them. Add one for a new rule, not for every new line.
 */
import { INDEX_MUTANTS } from './index-mutants.js';
import { JSON_SHAPE_MUTANTS } from './json-shapes.js';
import type { Mutant } from './mutant.js';
import { ROW_MUTANTS } from './row-mutants.js';

export const MUTANTS: Readonly<Record<string, readonly Mutant[]>> = {
  check: [
    {
      rule: '`all` of unknown and match is unknown',
      file: 'src/engine/filter/compiled/logic-tests.ts',
      from: 'return other === MATCH ? truth : other;',
      to: 'return other;',
    },
    {
      rule: '`all` of unknown and no match is no match',
      file: 'src/engine/filter/compiled/logic-tests.ts',
      from: 'if (truth !== MATCH && truth !== UNKNOWN) return truth;',
      to: 'if (truth !== MATCH) return truth;',
    },
    {
      rule: '`any` goes on after a child that does not match',
      file: 'src/engine/filter/compiled/logic-tests.ts',
      from: 'if (child === NO_MATCH) continue;',
      to: 'if (child === UNKNOWN) continue;',
    },
    {
      rule: '`not` of unknown is unknown',
      file: 'src/engine/filter/compiled/logic-tests.ts',
      from: 'child === MATCH ? NO_MATCH : child === NO_MATCH ? MATCH : child',
      to: 'child === MATCH ? NO_MATCH : MATCH',
    },
    {
      rule: 'headers are tested before the payload',
      file: 'src/engine/filter/compiled/logic-tests.ts',
      from: 'allTest(headerFirst(node.children)',
      to: 'allTest((node.children)',
    },
    {
      rule: 'a type mismatch does not carry over to the next record',
      file: 'src/engine/filter/compiled/program.ts',
      from: 'record.mismatch = false; const truth: TestResult',
      to: 'const truth: TestResult',
    },
    {
      rule: 'a type mismatch counts only if the truth is unknown',
      file: 'src/engine/filter/compiled/program.ts',
      from: 'truth !== UNKNOWN || !record.mismatch',
      to: '!record.mismatch',
    },
    {
      rule: 'the policy for foreign records never hides a fault',
      file: 'src/engine/filter/compiled/program.ts',
      from: "isDataFault(reason) || this.foreignPolicy === 'pass'",
      to: "this.foreignPolicy === 'pass'",
    },
    {
      rule: 'a record is foreign only if it names another codec',
      file: 'src/engine/filter/compiled/record.ts',
      from: 'contentType >= 0 && ((this.foreignCodes >> contentType) & 1) === 1',
      to: 'contentType >= 0',
    },
    {
      rule: 'the index keeps the filters that must see a faulty record',
      file: 'src/engine/filter/compiled/filter-index.ts',
      from: 'source.load()) this.follow(lookup); else this.add(lookup.filters);',
      to: 'source.load()) this.follow(lookup);',
    },
    {
      rule: 'a batch never drops a mismatch that should be delivered',
      file: 'workers/kernel/row-filters.ts',
      from: 'mismatchRows | faultRows',
      to: 'faultRows',
    },
    {
      rule: 'a batch never gives a tombstone the answers of the record before it',
      file: 'src/engine/filter/compiled/row-selector.ts',
      from: 'if (record.isPayloadNull) return false;',
      to: 'if (record.isPayloadNull) return true;',
    },
    {
      rule: 'null is not missing',
      file: 'src/engine/filter/compiled/leaf-tests.ts',
      from: '=== SLOT_MISSING) return whenMissing;',
      to: '<= 1) return whenMissing;',
    },
    {
      rule: 'decimals are compared exactly',
      file: 'src/engine/filter/compiled/leaf-tests.ts',
      from: 'if (this.double === nearest) return this.nearestOrder[literalIndex] as Order;',
      to: 'if (this.double === nearest) return 0;',
    },
    {
      rule: 'a string does not equal its prefix',
      file: 'src/engine/filter/compiled/compare-tests.ts',
      from: 'if (ends[index]! - start !== length) return NO_MATCH;',
      to: '',
    },
    {
      rule: '`contains` looks at every element',
      file: 'src/engine/filter/compiled/values.ts',
      from: '!== length) continue;',
      to: '!== length) break;',
    },
    {
      rule: 'values of different types are not comparable',
      file: 'src/engine/filter/compiled/compare-tests.ts',
      from: 'if (!isComparable) return incomparable(texts, undecided);',
      to: '',
    },
  ],
  'check-languages': [
    {
      rule: 'a value does not carry over to the next record',
      file: 'src/engine/filter/compiled/tape-tests.ts',
      from: 'this.epoch === tape.epoch',
      to: 'this.epoch >= 0',
    },
    {
      rule: 'an index past the end of an array finds nothing',
      file: 'src/engine/filter/compiled/values.ts',
      from: 'return element < end ? element : NOWHERE;',
      to: 'return element;',
    },
    {
      rule: 'an array does not equal its prefix',
      file: 'src/engine/filter/compiled/values.ts',
      from: 'return element === end;',
      to: 'return true;',
    },
  ],
  'check-json-shapes': JSON_SHAPE_MUTANTS,
  'check-kernel': [
    {
      rule: 'a JSON escape may cross the edge of a block',
      file: 'workers/kernel/json/json-bitmaps.ts',
      from: 'escapeCarry = (terminals & backslashes) >> 63;',
      to: 'escapeCarry = 0;',
    },
    {
      rule: 'a control character in a JSON string is malformed',
      file: 'workers/kernel/json/json-bitmaps.ts',
      from: 'broken |= controls & strings;',
      to: '',
    },
    {
      rule: 'the depth limit of JSON is exact',
      file: 'workers/kernel/json/json-bitmaps.ts',
      from: 'if (depth > maxDepth) return false;',
      to: 'if (depth > maxDepth + 1) return false;',
    },
    {
      rule: 'the last of two equal JSON keys wins',
      file: 'workers/kernel/json/json-values.ts',
      from: 'if (below != belowEnd) clearSlots(below, belowEnd);',
      to: '',
    },
    {
      rule: 'a large JSON integer does not wrap around',
      file: 'workers/kernel/json/json-numbers.ts',
      from: 'const fits = whole <= 19',
      to: 'const fits = whole <= 20',
    },
    {
      rule: 'a JSON number halfway between two doubles rounds to the even one',
      file: 'workers/kernel/json/json-decimals.ts',
      from: '(mantissa & 1) == 1',
      to: '(mantissa & 1) == 0',
    },
    {
      rule: 'a surrogate is not valid UTF-8',
      file: 'workers/kernel/utf8.ts',
      from: 'TOO_SHORT | OVERLONG_3 | SURROGATE',
      to: 'TOO_SHORT | OVERLONG_3',
    },
    {
      rule: 'a frame that is cut off is not a record',
      file: 'workers/kernel/frames.ts',
      from: 'if (frameBytes > held ||',
      to: 'if (',
    },
    {
      rule: 'a header that no filter reads is still validated',
      file: 'workers/kernel/headers.ts',
      from: 'if (slot == NONE && !isText(keyStart, keyLength)) return false;',
      to: '',
    },
    {
      rule: 'scans that share a kernel use their own paths',
      file: 'src/engine/codec/json/kernel-walker.ts',
      from: 'pathOwner !== this) this.load(this.image);',
      to: 'pathOwner === null) this.load(this.image);',
    },
  ],
  'check-cbor': [
    {
      rule: 'a CBOR payload of exactly the size limit is accepted',
      file: 'workers/kernel/cbor/cbor.ts',
      from: '(end - start) > payloadBytesMax()',
      to: '(end - start) >= payloadBytesMax()',
    },
    {
      rule: 'bytes after a CBOR item are malformed',
      file: 'workers/kernel/cbor/cbor.ts',
      from: 'return p == end ? NO_REASON : MALFORMED;',
      to: 'return NO_REASON;',
    },
    {
      rule: 'a repeated CBOR key is malformed',
      file: 'workers/kernel/cbor/cbor-keys.ts',
      from: 'return load<u32>(cell, 4) == stamp;',
      to: 'return false;',
    },
    {
      rule: 'a repeated key in a wide CBOR map is malformed',
      file: 'workers/kernel/cbor/cbor-wide-keys.ts',
      from: 'let at = top + 4;',
      to: 'let at = top + 8;',
    },
    {
      rule: 'a repeated key in a wide CBOR map comes before a value that is too deep',
      file: 'workers/kernel/cbor/cbor.ts',
      from: '!closeWideMaps()',
      to: 'false',
    },
  ],
  'check-avro': [
    {
      rule: 'bytes after an Avro datum are malformed',
      file: 'workers/kernel/avro/avro.ts',
      from: 'return p == end ? NO_REASON : checkPadding(p, end);',
      to: 'return NO_REASON;',
    },
    {
      rule: 'an Avro block has the size that it declares',
      file: 'workers/kernel/avro/avro.ts',
      from: 'if (ends != 0 && ends != p) return MALFORMED;',
      to: '',
    },
    {
      rule: 'an Avro int fits in 32 bits',
      file: 'workers/kernel/avro/avro-scalars.ts',
      from: 'p == 0 || !isInt(long)',
      to: 'p == 0',
    },
  ],
  'check-protobuf-kernel': [
    {
      rule: 'a declared Protobuf field has its own wire type',
      file: 'workers/kernel/protobuf/protobuf.ts',
      from: 'number == 0 || isDeclared(message, number)',
      to: 'number == 0',
    },
    {
      rule: 'required Protobuf fields are checked',
      file: 'workers/kernel/protobuf/protobuf.ts',
      from: 'if (seen != message.requiredBits) hasDoubt = true;',
      to: '',
    },
    {
      rule: 'a Protobuf message that occurs twice is merged',
      file: 'workers/kernel/protobuf/protobuf-places.ts',
      from: 'place.born > place.parent.born',
      to: 'place.shape != SINGULAR && place.born > place.parent.born',
    },
  ],
  'check-rows': ROW_MUTANTS,
  'check-prefilter': [
    {
      rule: 'a compressed payload is never ruled out',
      file: 'workers/kernel/prefilter/prefilter.ts',
      from: '!mayBeCompressed(payload, end)',
      to: 'true',
    },
    {
      rule: 'an Any may hide any text',
      file: 'src/engine/codec/hidden-texts.ts',
      from: 'mayNeedUnpacking(schema.root, reads)',
      to: 'false',
    },
    {
      rule: 'one branch of `any` gives no clause',
      file: 'src/engine/filter/compiled/prefilter/clauses.ts',
      from: 'choices.some((clauses) => clauses.length === 0) ? [] : joinClauses(choices)',
      to: 'choices.flat()',
    },
    {
      rule: 'a comparison that ignores case gives no clause',
      file: 'src/engine/filter/requirement.ts',
      from: 'leaf.caseInsensitive ||',
      to: '',
    },
    {
      rule: 'the prefilter never drops a mismatch that should be delivered',
      file: 'src/engine/filter/compiled/prefilter/clauses.ts',
      from: "if (filter.mismatchPolicy === 'pass') return [];",
      to: '',
    },
    {
      rule: 'with `all`, the prefilter loses no count of a mismatch',
      file: 'src/engine/filter/compiled/prefilter/clauses.ts',
      from: "filter.validate === 'candidates' ? clausesOfNode(filter.root) : exactClausesOf(filter.root)",
      to: 'clausesOfNode(filter.root)',
    },
    {
      rule: '`>=` keeps its bound',
      file: 'src/engine/filter/compiled/prefilter/clauses.ts',
      from: "op === 'gt' ? Math.floor(value) + 1",
      to: "op.startsWith('gt') ? Math.floor(value) + 1",
    },
    {
      rule: 'an escape can hide the key before a text',
      file: 'src/engine/filter/compiled/prefilter/probes.ts',
      from: 'characters: piece + wanted.key',
      to: 'characters: piece',
    },
    {
      rule: 'a padded length can stand before a text',
      file: 'src/engine/filter/compiled/prefilter/probes.ts',
      from: 'return [last, 0];',
      to: 'return [last];',
    },
    {
      rule: 'an enum is not in the bytes of a payload',
      file: 'src/engine/codec/hidden-texts.ts',
      from: "if (type.kind === 'enum') yield* type.symbols;",
      to: '',
    },
    {
      rule: 'which faults count does not depend on the prefilter',
      file: 'src/engine/filter/compiled/prefilter/program-prefilters.ts',
      from: 'return this.probesOf(filter)?.mayIgnoreFault(fault) === true;',
      to: 'return false;',
    },
    {
      rule: 'a frame does not inherit the mark of one that was ruled out',
      file: 'src/engine/source/frame-cursor.ts',
      from: 'frame.marks = 0;',
      to: '',
    },
    {
      rule: 'the prefilter never drops a match that is written with escapes',
      file: 'workers/kernel/prefilter/prefilter.ts',
      from: 'return !hasBackslash || !mayHide(clause, payload, end);',
      to: 'return true;',
    },
    {
      rule: 'with `all`, the prefilter rules out only valid payloads',
      file: 'workers/kernel/prefilter/prefilter.ts',
      from: 'if (!mapPayload(datum, end, depth, false)) return false;',
      to: '',
    },
  ],
  'check-index': INDEX_MUTANTS,
  'check-protobuf': [
    {
      rule: 'a path finds a negative 64-bit key of a Protobuf map',
      file: 'src/engine/codec/protobuf/kernel-places.ts',
      from: 'BigInt.asIntN(64, bits)',
      to: 'BigInt.asIntN(32, bits)',
    },
  ],
};
