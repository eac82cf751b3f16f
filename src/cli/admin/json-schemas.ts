/** Prepares a filter's JSON Schemas for a request. A command has them as text, but a request carries them as values. */
import { Refusal, refuse } from '../../core/error-codes.js';
import { readJson } from '../../core/json/exact-json.js';
import { FILTER_OPTION_LIST, type GivenOptions, type JsonSchemaName } from '../../core/options/filter-options.js';

export type JsonSchemas = { readonly [Name in JsonSchemaName]?: object | boolean };

/** Returns undefined if there are none. Refuses invalid JSON, and leaves all other checks to the service. */
export function jsonSchemasIn(options: GivenOptions<JsonSchemaName>): JsonSchemas | undefined {
  const schemas = FILTER_OPTION_LIST.filter(({ value }) => value.kind === 'jsonSchema').flatMap(({ name }) => {
    const text = options[name as JsonSchemaName];
    return text === undefined ? [] : [[name, parseSchema(name, text)]];
  });
  return schemas.length === 0 ? undefined : Object.fromEntries(schemas);
}

function parseSchema(name: string, text: string): unknown {
  try {
    // Parse with `readJson` before `JSON.parse`, to accept the same input as `validate` and give the same errors.
    const document = readJson(text);
    return JSON.parse(document.sourceOf(document.root));
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return refuse('invalid_request', `\`${name}\`: ${thrown.problem.detail}`, { field: `/${name}` });
  }
}
