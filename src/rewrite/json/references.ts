/** Finds what each `$ref` of a JSON Schema names within its file: by a pointer, an `$anchor` or an `$id`. */
import { unescape } from 'node:querystring';
import type { JsonNode } from '../../core/json/json-node.js';
import { memberOf, textIn } from './nodes.js';

/** The address of a file without an `$id`. Nothing is ever fetched. */
const NO_ADDRESS = 'schema:/';

/** Each subschema repeats the address around it, so a longer one is ignored. Real ones have about 100 characters. */
const ADDRESS_LENGTH_MAX = 2048;

/** Returns the target of each subschema that has a `$ref`. It is undefined if the file lacks it. */
export function targetsIn(root: JsonNode): Map<JsonNode, JsonNode | undefined> {
  const named = new Map([[`${NO_ADDRESS}#`, root]]);
  const refs = new Map<JsonNode, Place>();
  // A map also visits what is added on the way.
  const addresses = new Map([[root, NO_ADDRESS]]);
  for (const [node, around] of addresses) {
    const id = placeOf(textIn(node, '$id'), around);
    const address = id?.address ?? around;
    for (const name of [id?.fragment, textIn(node, '$anchor')]) {
      if (name !== undefined && !named.has(`${address}#${name}`)) named.set(`${address}#${name}`, node);
    }
    const ref = placeOf(textIn(node, '$ref'), address);
    if (ref !== undefined) refs.set(node, ref);
    if (node.kind === 'array') for (const item of node.items) addresses.set(item, address);
    if (node.kind === 'object') for (const { value } of node.members) addresses.set(value, address);
  }
  const targetOf = ({ address, fragment }: Place): JsonNode | undefined => {
    const [anchor, ...steps] = fragment.split('/');
    const from = (start: JsonNode | undefined): JsonNode | undefined => steps.reduce(stepDown, start);
    const start = named.get(`${address}#${anchor}`);
    // Some generators give each subschema an `$id`, and still point from the root.
    return start && (from(start) ?? from(root));
  };
  return new Map(Array.from(refs, ([node, place]) => [node, targetOf(place)]));
}

interface Place {
  readonly address: string;
  readonly fragment: string;
}

function placeOf(reference: string | undefined, around: string): Place | undefined {
  if (reference === undefined) return undefined;
  const [file = '', fragment = ''] = reference.split('#');
  const address = file === '' ? around : URL.canParse(file, around) ? new URL(file, around).href : file;
  return address.length > ADDRESS_LENGTH_MAX ? undefined : { address, fragment: unescape(fragment) };
}

function stepDown(node: JsonNode | undefined, step: string): JsonNode | undefined {
  const name = step.replaceAll('~1', '/').replaceAll('~0', '~');
  return node?.kind === 'array' ? node.items[Number(name)] : memberOf(node, name);
}
