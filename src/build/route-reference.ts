/** Derives the tables of HTTP routes in the docs from the routes' declarations. */
import { acceptedPermissions } from '../server/http/auth/access.js';
import type { Route } from '../server/http/route.js';
import { RESOURCES } from '../app/resources.js';
import { code, codeList, table } from './markdown.js';

export function routeTables(): string {
  const sections = RESOURCES.map(
    ({ name, description, routes }) =>
      `## ${name}\n\n${description}\n\n${table(['Route', 'Purpose', 'Needs'], routes.map(routeRow))}`,
  );
  return sections.join('\n');
}

function routeRow({ method, url, summary, query, access }: Route): string[] {
  // Fastify's `:id(^\d+$)` becomes OpenAPI's `{id}`.
  const path = url.replaceAll(/:(\w+)(\(.*?\))?/g, '{$1}');
  const purpose = typeof query === 'object' ? `${summary}. Takes ${codeList(Object.keys(query))}.` : summary;
  return [code(`${method} ${path}`), purpose, needsOf(access)];
}

function needsOf(access: Route['access']): string {
  if (access === 'open') return 'nothing';
  return access === 'known' ? 'any key' : codeList(acceptedPermissions(access));
}
