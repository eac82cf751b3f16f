/**
 * A view's definition is its revision and its properties. The revision has the filter, lists, policies and table form.
 * The history stores both, `undo` restores them, and `export` and `view delete` print them.
 *
 * To add a property, add it to `VIEW_PROPERTY_MEMBERS`. The compiler then asks for it here, and in `export`.
 */
import type { ViewProperties } from '../../../api/catalog.js';
import type { Definition } from '../catalog.js';

/** A key of `winnow apply`. With dashes, it is also a flag of `winnow view create`. */
type Written = readonly [key: string, value: string | number | boolean | undefined];

/** Picks the properties of a view. */
export function propertiesOf(view: ViewProperties): ViewProperties {
  const all: Record<keyof ViewProperties, unknown> = {
    private: view.private,
    tenant: view.tenant,
    byte_rate: view.byte_rate,
  };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

/** Returns the properties that are set, as a person writes them. */
export function writtenProperties(view: ViewProperties): Written[] {
  const all: Record<keyof ViewProperties, Written> = {
    private: ['private', view.private],
    tenant: ['tenant_condition', view.tenant?.condition],
    byte_rate: ['byte_rate', view.byte_rate],
  };
  return Object.values(all).filter(([, value]) => value !== undefined);
}

export function haveSameProperties(a: ViewProperties, b: ViewProperties): boolean {
  return JSON.stringify(writtenProperties(a)) === JSON.stringify(writtenProperties(b));
}

/** Returns all parts of a definition by name. The text of a view of faults is only a placeholder, and is left out. */
export function partsOf({ filter_text, dialect, beside }: Definition, view: ViewProperties = {}): Map<string, unknown> {
  const { faults_of } = beside;
  const ofRevision = faults_of === undefined ? { filter: filter_text, dialect, ...beside } : { faults_of };
  return new Map([...Object.entries(ofRevision), ...writtenProperties(view)]);
}

/** Returns the names of the parts that differ. */
export function changedParts(before: ReadonlyMap<string, unknown>, after: ReadonlyMap<string, unknown>): string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => JSON.stringify(before.get(name)) !== JSON.stringify(after.get(name)));
}
