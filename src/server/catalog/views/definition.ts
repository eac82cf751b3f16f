/**
 * Lists and compares the parts of a view's definition: its filter revision and its properties (private, tenant, byte
 * rate). The revision has the filter, the lists `keep`, `hide` and `hash`, the policies and `as_table`. The view's
 * history stores revision and properties, `undo` restores them, and `export` and `view delete` print them.
 *
 * To add a property, add it to `VIEW_PROPERTY_MEMBERS`. The compiler then asks for it here, and in `export`.
 */
import type { ViewProperties } from '../../../api/catalog.js';
import { savedOptionsOf } from '../../../core/options/saved-filter.js';
import type { Definition } from '../catalog.js';

/** A property's key for `winnow apply`, and its value. With dashes, the key is a flag of `winnow view create`. */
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

/** Returns the properties that are set, under the keys that users write, such as `tenant_condition`. */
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

/**
 * Returns all parts of a definition by name. For a view of faults (`fault-views.ts`), only `faults_of` and the
 * properties are returned, because its filter text is a placeholder.
 */
export function partsOf(definition: Definition, view: ViewProperties = {}): Map<string, unknown> {
  const { faults_of } = definition.beside;
  const { filter_text: filter, dialect } = definition;
  const ofRevision = faults_of === undefined ? { filter, dialect, ...savedOptionsOf(definition) } : { faults_of };
  return new Map([...Object.entries(ofRevision), ...writtenProperties(view)]);
}

/** Returns the names of the parts that differ. */
export function changedParts(before: ReadonlyMap<string, unknown>, after: ReadonlyMap<string, unknown>): string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => JSON.stringify(before.get(name)) !== JSON.stringify(after.get(name)));
}
