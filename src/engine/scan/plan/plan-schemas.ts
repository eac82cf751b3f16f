/**
 * Checks the shape and size of the writer schemas in a request's `schemas` (docs/contract/scan-protocol.md §1). They
 * are compiled later in a worker, which also has the registry's schemas.
 */
import { type RegistrySchema, schemaHash, type SchemaSource } from '../../codec/schema-source.js';
import { refuse } from '../../../core/error-codes.js';
import { MESSAGE_TYPE_BYTES_MAX, SCHEMA_BYTES_MAX, SCHEMAS_BYTES_MAX } from '../../../core/limits/limits.js';
import type { SchemaInput } from '../../../api/scan-request.js';
import type { ScanSpec, SchemaSpec } from './spec.js';

/** Plans the schemas at `/schemas`. Throws a `Refusal` that points at the wrong member. */
export function planSchemas(inputs: readonly SchemaInput[] = []): readonly SchemaSpec[] {
  const ids = new Set<number>();
  let bytes = 0;
  return inputs.map(({ id, source: input }, index) => {
    const field = `/schemas/${index}`;
    if (ids.has(id))
      refuse('invalid_request', `Schema id ${id} is given twice. Each schema needs its own id.`, {
        field: `${field}/id`,
        given: id,
      });
    ids.add(id);
    const { source, length } = planSource(input, `${field}/source`);
    bytes += length;
    if (bytes > SCHEMAS_BYTES_MAX) {
      refuse(
        'too_large',
        `The schemas exceed ${SCHEMAS_BYTES_MAX} bytes in total. Send fewer, or put them in the service's schema registry.`,
        {
          field: '/schemas',
          limit: SCHEMAS_BYTES_MAX,
          given: bytes,
        },
      );
    }
    return { id, source, bytes: length };
  });
}

/**
 * True if a caller that may read only through its groups reads records that it didn't send itself. Schemas in its
 * request could then make a filter match more records.
 */
export function distrustsSchemas({ isRestricted, segments }: ScanSpec): boolean {
  return isRestricted === true && (segments.length === 0 || segments.some(({ place }) => !('inline' in place)));
}

export function isSameSchema({ source }: SchemaSpec, other: RegistrySchema | undefined): boolean {
  return source !== null && other?.source?.kind === source.kind && schemaHash(other.source) === schemaHash(source);
}

type SourceInput = SchemaInput['source'];

/** Members that each kind has. */
const MEMBERS = { avro: ['schema'], protobuf: ['descriptor_set', 'message_type'] } as const;

function planSource(input: SourceInput, field: string): { readonly source: SchemaSource; readonly length: number } {
  const { kind, schema, descriptor_set: descriptorSet, message_type: messageType } = input;
  const wanted: readonly string[] = MEMBERS[kind];
  for (const name of ['schema', 'descriptor_set', 'message_type'] as const) {
    if (input[name] === undefined && wanted.includes(name)) {
      refuse('invalid_request', `\`${name}\` is missing. A schema of kind ${kind} needs ${wanted.join(' and ')}.`, {
        field: `${field}/${name}`,
      });
    }
    if (input[name] !== undefined && !wanted.includes(name)) {
      refuse('invalid_request', `A schema of kind ${kind} doesn't use \`${name}\`. Remove it.`, {
        field: `${field}/${name}`,
      });
    }
  }
  if (kind === 'avro') {
    const length = Buffer.byteLength(schema!);
    checkSchemaBytes(length, `${field}/schema`);
    return { source: { kind, schema: schema! }, length };
  }
  const given = Buffer.byteLength(messageType!);
  if (given > MESSAGE_TYPE_BYTES_MAX) {
    refuse('invalid_request', `\`message_type\` has ${given} bytes, but the limit is ${MESSAGE_TYPE_BYTES_MAX}.`, {
      field: `${field}/message_type`,
      limit: MESSAGE_TYPE_BYTES_MAX,
      given,
    });
  }
  const bytes = bytesOf(descriptorSet!, `${field}/descriptor_set`);
  return { source: { kind, descriptorSet: bytes, messageType: messageType! }, length: bytes.byteLength };
}

/** Returns a copy of the bytes. A view would keep the whole request body alive, and send all of it to a worker. */
function bytesOf(input: NonNullable<SourceInput['descriptor_set']>, field: string): Uint8Array {
  if (typeof input === 'string') {
    if (input.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(input)) {
      refuse(
        'invalid_request',
        '`descriptor_set` is not valid base64. Use the standard alphabet, with padding and no line breaks.',
        { field },
      );
    }
    checkSchemaBytes((input.length / 4) * 3 - (input.endsWith('==') ? 2 : input.endsWith('=') ? 1 : 0), field);
    return new Uint8Array(Buffer.from(input, 'base64'));
  }
  if (input instanceof Uint8Array) {
    checkSchemaBytes(input.byteLength, field);
    return new Uint8Array(input);
  }
  if (!Array.isArray(input)) {
    return refuse(
      'invalid_request',
      '`descriptor_set` must be a base64 string, an array of bytes or a MessagePack bin value.',
      {
        field,
      },
    );
  }
  checkSchemaBytes(input.length, field);
  const bytes = new Uint8Array(input.length);
  for (let at = 0; at < input.length; at += 1) {
    const byte: unknown = input[at];
    if (typeof byte !== 'number' || byte < 0 || byte > 255 || !Number.isInteger(byte)) {
      refuse('invalid_request', `Item ${at} of \`descriptor_set\` must be an integer from 0 to 255.`, {
        field: `${field}/${at}`,
      });
    }
    bytes[at] = byte;
  }
  return bytes;
}

/** Refuses a schema of more than SCHEMA_BYTES_MAX bytes. */
export function checkSchemaBytes(given: number, field: string): void {
  if (given > SCHEMA_BYTES_MAX) {
    refuse(
      'invalid_request',
      `The schema has ${given} bytes, but the limit is ${SCHEMA_BYTES_MAX}. Remove the parts that aren't needed.`,
      {
        field,
        limit: SCHEMA_BYTES_MAX,
        given,
      },
    );
  }
}

/** Returns a query or request with `more` after its own schemas. */
export function withSchemas<Asked extends { readonly schemas?: readonly SchemaInput[] | undefined }>(
  asked: Asked,
  more: readonly SchemaInput[] = [],
): Asked {
  return more.length === 0 ? asked : { ...asked, schemas: [...(asked.schemas ?? []), ...more] };
}
