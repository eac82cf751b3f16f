/**
 * Finds where an expression wants the stored bytes of a value that Winnow would otherwise unpack
 * (docs/contract/typed-values.md): a Protobuf `Any` in `hex(event.value)`, or a Kafka Streams key including its window
 * suffix in `hex(record.key)`.
 */
import { parametersAt } from '../../functions/call.js';
import { calleeNamed } from '../../functions/table.js';
import { isBytes } from './made-values.js';
import { type CelNode, childrenOf, isRecordKey, isRoot, textOf } from './tree.js';

/** True if the expression reads any field called `value` as bytes. */
export function readsValueAsBytes(node: CelNode): boolean {
  return operandsAsBytes(node).some(isValueField) || childrenOf(node).some(readsValueAsBytes);
}

/** Returns the `record.key` operands that need the stored bytes: those used as bytes, or compared with a header. */
export function storedKeysIn(node: CelNode): CelNode[] {
  const isComparedWithHeader =
    node.kind === 'call' && (node.name === '==' || node.name === '!=') && node.args.some(isHeader);
  return (isComparedWithHeader ? node.args : operandsAsBytes(node)).filter(isRecordKey);
}

function operandsAsBytes(node: CelNode): readonly CelNode[] {
  if (node.kind === 'member') return node.key.kind === 'literal' && textOf(node.key) === undefined ? [node.of] : [];
  if (node.kind === 'loop') return [node.of];
  if (node.kind !== 'call') return [];
  const { name, args } = node;
  const makesBytes = parametersAt(calleeNamed(name)?.overloads ?? [], 0).some((one) => one.makesBytes);
  const compared = args.flatMap((arg) => (arg.kind === 'list' ? arg.items : [arg]));
  if (makesBytes || name === 'size' || compared.some(isBytes)) return compared;
  return name === 'in' ? args.slice(1) : [];
}

function isValueField(node: CelNode): boolean {
  return node.kind === 'member' && textOf(node.key) === 'value';
}

function isHeader(node: CelNode): boolean {
  return node.kind === 'member' && isRoot(node.of, 'headers');
}
