/**
 * Derives `config/default.toml` and the table in `docs/reference/configuration.md` from the declarations of the
 * settings.
 */
import type { Setting } from '../config/setting.js';
import { NAMED_SECTIONS } from '../config/named-sections.js';
import { SETTINGS } from '../config/settings.js';

const SECTIONS: [string, Readonly<Record<string, Setting<unknown>>>][] = Object.entries(SETTINGS);
const LINK = /\[([^\]]+)\]\(([^)#]+)[^)]*\)/g;

const OPENING = `# Winnow's built-in defaults. See docs/reference/configuration.md for ranges and examples.
# Write sizes as "64 MiB" (B, KiB, MiB, GiB, TiB) and durations as "10s" (ms, s, m, h).
# The environment variable WINNOW_<SECTION>_<KEY> overrides a key.
`;

export function defaultToml(): string {
  const fixed = SECTIONS.map(([section, settings]) => {
    const keys = Object.entries(settings).map(
      ([key, { doc, fallback }]) => `${commentOf(doc)}${key} = ${JSON.stringify(fallback)}\n`,
    );
    return `[${section}]\n${keys.join('')}`;
  });
  const named = Object.entries(NAMED_SECTIONS).map(
    ([section, { doc, example }]) => `[${section}]\n${commentOf(doc)}# ${example}\n`,
  );
  return [OPENING, ...fixed, ...named].join('\n');
}

/** Returns the page with a new table in place of the one that starts with the column "Key". */
export function withSettingsTable(page: string): string {
  const fixed = SECTIONS.flatMap(([section, settings]) =>
    Object.entries(settings).map(([key, { fallback, isSecret, range, doc }]) => {
      const written = fallback === '' ? 'empty' : `\`${Array.isArray(fallback) ? '[]' : String(fallback)}\``;
      return [`\`${section}.${key}\``, written, allowedValues(isSecret, range), withLinksFromReference(doc)];
    }),
  );
  const named = Object.entries(NAMED_SECTIONS).map(([section, entries]) => {
    const range = allowedValues('isSecret' in entries && entries.isSecret, `at most ${entries.max}`);
    return [`\`${section}.NAME\``, 'none', range, withLinksFromReference(entries.doc)];
  });
  const rows = [...fixed, ...named].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
  return page.replace(/(?<=^\| Key \|.*\n.*\n)(?:\|.*\n)*/m, () => rows);
}

/** The links in a setting's text start from `docs/`, and the table is one folder further down. */
function withLinksFromReference(doc: string): string {
  return doc.replaceAll('](', '](../');
}

/** Turns Markdown into comment lines of at most 120 characters. Each link becomes a "See …" at the end. */
function commentOf(doc: string): string {
  const pages = [...doc.matchAll(LINK)].map(([, , page]) => ` See docs/${page}.`);
  const text = doc.replaceAll(LINK, '$1').replaceAll('`', '') + pages.join('');
  return text.replaceAll(/(.{1,118})(?: |$)/g, '# $1\n');
}

function allowedValues(isSecret: boolean | undefined, range: string | undefined): string {
  return [isSecret && 'secret', range].filter(Boolean).join(', ');
}
