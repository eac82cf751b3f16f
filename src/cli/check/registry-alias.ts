/** Tells how readers that look up a schema by the topic's name find that of a view (docs/guides/views.md). */
import { shellWord } from '../../core/shell-word.js';

/** `registryUrl` has no credentials. The command comes last, so that it can be pasted. */
export function aliasLines(registryUrl: string, view: string, base: string): string[] {
  const body = shellWord(JSON.stringify({ alias: `${base}-value` }));
  const url = shellWord(`${registryUrl}/config/${view}-value`);
  return [
    `Connect's converters and ksqlDB look for the subject ${view}-value. If they read this view, make it an alias, with the registry's credentials if it has any:`,
    `  curl -X PUT -H 'content-type: application/vnd.schemaregistry.v1+json' -d ${body} ${url}`,
  ];
}
