/** Every declared route as a request, so that a test of all routes covers a new one too. */
import { PATH_EXAMPLES } from '../../../src/server/http/routes/openapi-examples.js';
import { RESOURCES } from '../../../src/app/resources.js';

/** `names` replaces the examples of the paths' parameters. `members` are the names that a body may have. */
export function allRoutes(names: Readonly<Record<string, string>> = {}) {
  return RESOURCES.flatMap(({ routes }) => routes).map(({ id, method, url, params, body, examples }) => {
    const values: Record<string, string | number> = { ...PATH_EXAMPLES, ...params, ...names };
    const path = url.replaceAll(/:(\w+)(\([^/]*\))?/g, (_, name: string) => encodeURIComponent(values[name]!));
    const members = Object.keys((body as { properties?: object } | undefined)?.properties ?? {});
    return { id, method, path, members, example: examples?.[0] };
  });
}
