/** The log of a service that runs inside a command: only warnings and errors, as plain lines. */
import type { Logger } from '../../server/http/log.js';

export function plainLog(say: (text: string) => void): Logger {
  const warn = (fields: object, message: string): void => {
    if (!('code' in fields && fields.code === 'catalog_new')) say(loggedText({ ...fields }, message));
  };
  return { debug: () => undefined, info: () => undefined, warn, error: warn };
}

/** Formats a log entry as one line, such as `view is stuck (view eu, partition 1, offset 7): malformed`. */
export function loggedText(fields: Readonly<Record<string, unknown>>, message: string): string {
  const { view, group, topic, partition_id: partition, offset, reason, detail, fault } = fields;
  const known = Object.entries({ view, group, topic, partition, offset }).filter(([, value]) => value !== undefined);
  const place = known.map((pair) => pair.join(' ')).join(', ');
  return [place ? `${message} (${place})` : message, reason ?? detail ?? fault ?? []].flat().join(': ');
}
