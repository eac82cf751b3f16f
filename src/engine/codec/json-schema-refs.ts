/**
 * Resolves each `$ref` of a JSON Schema, within the same file or in a schema that the registry lists as a reference. A
 * `$ref` may use a JSON pointer, an `$anchor`, an `$id` or the reference's name. Nothing is ever fetched.
 *
 * Invariant: a chain of `$ref`s is never followed here, so cycles are harmless. Each node is visited once.
 */
import { unescape } from 'node:querystring';

/** How to read one form of parsed JSON. */
export interface JsonForm<Node> {
  /** Returns an object's member, or a list's element by its index. */
  child(node: Node, name: string): Node | undefined;
  /** Returns all members or elements. */
  children(node: Node): readonly Node[];
  text(node: Node, name: string): string | undefined;
}

export interface JsonSchemaFile<Node> {
  /** The name of the registry's reference. It is empty for the schema itself. */
  readonly name: string;
  readonly root: Node;
}

/** The base URL against which file names are resolved. */
const NO_ADDRESS = 'schema:/';

/** Longer URLs are ignored, because each subschema repeats its parent's URL. Real URLs have about 100 characters. */
const ADDRESS_LENGTH_MAX = 2048;

interface RefLocation {
  /** The part before `#`, as it is written. */
  readonly written: string;
  readonly address: string;
  readonly fragment: string;
}

interface IndexedFile<Node> extends JsonSchemaFile<Node> {
  /** The file's URL: from its `$id`, or else from its name. */
  readonly address: string;
  /** By `address#anchor`. */
  readonly named: ReadonlyMap<string, Node>;
  readonly refs: ReadonlyMap<Node, RefLocation | undefined>;
}

/** Maps each subschema that has a `$ref` to its target, or to undefined if the target is in none of the files. */
export function refTargets<Node>(
  given: readonly JsonSchemaFile<Node>[],
  form: JsonForm<Node>,
): Map<Node, Node | undefined> {
  const files = given.map((file) => indexed(file, form));
  const byName = new Map(files.slice(1).map((file) => [file.name, file]));
  const inAnyFile = new Map(files.toReversed().flatMap(({ named }) => [...named]));
  const stepDown = (node: Node | undefined, step: string): Node | undefined =>
    node === undefined ? undefined : form.child(node, step.replaceAll('~1', '/').replaceAll('~0', '~'));

  function targetOf({ written, address, fragment }: RefLocation, own: IndexedFile<Node>): Node | undefined {
    const [anchor, ...steps] = fragment.split('/');
    const referred = byName.get(written);
    const inOwn = own.named.get(`${address}#${anchor}`);
    // Some generators give each subschema an `$id`, and still point from the root.
    if (inOwn !== undefined && referred === undefined)
      return steps.reduce(stepDown, inOwn) ?? steps.reduce(stepDown, own.root);
    const start = referred?.named.get(`${referred.address}#${anchor}`) ?? inAnyFile.get(`${address}#${anchor}`);
    return steps.reduce(stepDown, start);
  }

  return new Map(files.flatMap((file) => Array.from(file.refs, ([node, ref]) => [node, ref && targetOf(ref, file)])));
}

function indexed<Node>({ name, root }: JsonSchemaFile<Node>, form: JsonForm<Node>): IndexedFile<Node> {
  const ofName = parseRefLocation(name, NO_ADDRESS)?.address ?? NO_ADDRESS;
  const named = new Map([[`${ofName}#`, root]]);
  const refs = new Map<Node, RefLocation | undefined>();
  // Iterating over a Map also visits the entries that the loop adds.
  const addresses = new Map([[root, ofName]]);
  for (const [node, around] of addresses) {
    const id = parseRefLocation(form.text(node, '$id'), around);
    const address = id?.address ?? around;
    for (const anchor of [node === root ? '' : undefined, id?.fragment, form.text(node, '$anchor')]) {
      if (anchor !== undefined && !named.has(`${address}#${anchor}`)) named.set(`${address}#${anchor}`, node);
    }
    const ref = form.text(node, '$ref');
    if (ref !== undefined) refs.set(node, parseRefLocation(ref, address));
    for (const child of form.children(node)) addresses.set(child, address);
  }
  return { name, root, address: parseRefLocation(form.text(root, '$id'), ofName)?.address ?? ofName, named, refs };
}

function parseRefLocation(reference: string | undefined, around: string): RefLocation | undefined {
  if (reference === undefined) return undefined;
  const [written = '', fragment = ''] = reference.split('#');
  const address = written === '' ? around : URL.canParse(written, around) ? new URL(written, around).href : written;
  return address.length > ADDRESS_LENGTH_MAX ? undefined : { written, address, fragment: unescape(fragment) };
}
