/**
 * Validates the length and the characters of names and other strings before the catalog stores them.
 */
import { FILTER_DESCRIPTION_BYTES_MAX, FILTER_NAME_BYTES_MAX } from '../../core/limits/catalog-limits.js';
import { SOURCE_NAME_BYTES_MAX } from '../../core/limits/limits.js';
import { refuse } from '../../core/error-codes.js';
import { LOG_IDENTITY_BYTES_MAX } from '../../core/log-identity.js';
import type { GroupKey } from './catalog.js';
import type { ViewName, ViewTopics } from './views/view.js';

/** PostgreSQL can't store U+0000. UTF-8 can't encode unpaired surrogates, so two such names could collide. */
const UNSTORABLE = /[\0\p{Surrogate}]/u;

/** The limit for a source generation. */
const GENERATION_BYTES_MAX = 128;

/** Throws `invalid_request` for an invalid filter name (docs/contract/catalog.md §1). */
export function checkFilterName(name: string): void {
  checkBytes(name, 'name', FILTER_NAME_BYTES_MAX);
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name)) {
    refuse(
      'invalid_request',
      `Invalid filter name ${JSON.stringify(name)}. Use only A-Z a-z 0-9 . _ - and start with a letter or a digit.`,
      {
        field: '/name',
      },
    );
  }
}

export function checkDescription(description: string): void {
  checkBytes(description, 'description', FILTER_DESCRIPTION_BYTES_MAX);
}

export function checkGroupKey({ stream, topic, group }: GroupKey): void {
  for (const [field, name] of Object.entries({ stream, topic, group })) {
    checkBytes(name, field, SOURCE_NAME_BYTES_MAX);
    if (name === '') refuse('invalid_request', `The ${field} name must not be empty.`, { field: `/${field}` });
  }
}

/** Throws `invalid_request` unless Kafka accepts this name for a topic. */
export function checkTopicName(name: string, field: 'name' | 'topic' | 'faults_of'): void {
  if (/^(?!\.\.?$)[A-Za-z0-9._-]{1,249}$/.test(name)) return;
  const detail = `The ${field} must be a Kafka topic name: 1 to 249 of A-Z a-z 0-9 . _ - and neither "." nor "..".`;
  refuse('invalid_request', detail, { field: `/${field}` });
}

export function checkView({ stream, name, topic }: ViewName & Pick<ViewTopics, 'topic'>): void {
  checkBytes(stream, 'stream', SOURCE_NAME_BYTES_MAX);
  checkTopicName(name, 'name');
  checkTopicName(topic, 'topic');
  if (name === topic)
    refuse('invalid_request', 'A view cannot have the name of its base. Choose another name.', { field: '/topic' });
}

export function checkGeneration(generation: string): void {
  checkBytes(generation, 'source_generation', GENERATION_BYTES_MAX);
}

export function checkLogIdentity(identity: string): void {
  checkBytes(identity, 'log_identity', LOG_IDENTITY_BYTES_MAX);
  if (!identity.includes('='))
    refuse('invalid_request', 'Invalid log_identity. Copy it unchanged from the page.', {
      field: '/log_identity',
    });
}

/** For text that the caller can't correct, such as the name in its token. */
export function storableText(text: string): string {
  return text.split(UNSTORABLE).join('\uFFFD');
}

/** Throws `invalid_request` for text that one of the databases couldn't store unchanged. */
export function checkText(text: string, field: string): void {
  if (UNSTORABLE.test(text)) {
    refuse('invalid_request', `The ${field} must not contain U+0000 or an unpaired surrogate.`, { field: `/${field}` });
  }
}

function checkBytes(text: string, field: string, bytesMax: number): void {
  checkText(text, field);
  const given = Buffer.byteLength(text, 'utf8');
  if (given > bytesMax) {
    refuse('invalid_request', `The ${field} has ${given} bytes. Shorten it to at most ${bytesMax} bytes.`, {
      field: `/${field}`,
      limit: bytesMax,
      given,
    });
  }
}
