/** The route that gives a consumer group its filter, once the checks have cleared it (docs/contract/catalog.md §2). */
import type { Mutation, OperationOutcome } from '../../../server/catalog/catalog.js';
import { refuse } from '../../../core/error-codes.js';
import type { Finding } from '../../../api/filter-request.js';
import { withLevel } from '../../../api/findings.js';
import { type ConfigureGroupRequest, ConfigureGroupRequestSchema } from '../../../api/groups.js';
import { type GroupCall, type Query, route } from '../../../server/http/route.js';
import { describeChangeRoute, firstOutcome, unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import { flagOf, GROUP, operationIdOf } from '../../../server/http/routes/catalog-request.js';
import {
  BOUND_GROUP,
  STREAM_MISSING,
  changeGroup,
  definitionIn,
  resolveFilterUse,
  visibleEntry,
} from '../../../server/http/routes/groups.js';
import { SATELLITES } from '../../../server/http/routes/openapi-examples.js';
import { withMoreWarnings, withWarnings } from '../../../server/http/routes/warnings.js';
import { clearGroup } from '../check/clearance.js';

export const CONFIGURE_GROUP_ROUTE = route({
  id: 'configureGroup',
  method: 'PUT',
  url: `${GROUP}/filter`,
  label: 'group_filter',
  access: ['filter:admin'],
  summary: "Set a group's filter",
  query: {
    replace: { type: 'boolean', description: 'If true, swaps any other filter for this one. The offsets stay.' },
    create: { type: 'boolean', description: 'If true, also creates the group unless it exists, in one change.' },
  },
  body: ConfigureGroupRequestSchema,
  examples: [
    { ...SATELLITES, operation_id: '1009', overrule: ['stream_missing'] },
    { filter_id: 1, revision: 1, operation_id: '1010', overrule: ['stream_missing'] },
  ],
  ...describeChangeRoute('1009', 3, BOUND_GROUP, [withLevel(STREAM_MISSING)]),
  handle: ({ body, query, ...call }) => configureGroup(call, body, query),
});

async function configureGroup(
  call: GroupCall,
  { operation_id, source_generation, overrule, strict_check, ...request }: ConfigureGroupRequest,
  query: Query<'replace' | 'create'>,
): Promise<OperationOutcome> {
  const { expected_identity: _identity, rebind: _rebind, ...wanted } = request;
  const operationId = operationIdOf(call.request, operation_id);
  let findings: readonly Finding[] = [];
  const outcome = await changeGroup(call, operationId, ['filter:admin'], async () => {
    const mutation = await configurationOf(call, request, flagsOf(query, source_generation));
    // A retry gets its stored outcome.
    if (await firstOutcome(call, operationId)) return mutation;
    const definition = await definitionIn(call, mutation.kind === 'bind' ? mutation : mutation.use);
    findings = await clearGroup(call, wanted, definition, flagOf('replace', query.replace), {
      overrule,
      isStrict: strict_check,
    });
    return mutation;
  });
  const reply = withMoreWarnings(outcome, findings);
  const entry = await unlessNotFound(() => visibleEntry(call, wanted));
  return entry === undefined ? reply : withWarnings(call, reply, entry, call.group);
}

type Flags = Pick<Extract<Mutation, { kind: 'configure_group' }>, 'replace' | 'create'>;

/** Omits flags that are off, so that a retry has the same digest as an operation stored by an earlier release. */
function flagsOf(query: Query<'replace' | 'create'>, generation: string | undefined): Flags {
  const isCreating = flagOf('create', query.create);
  if (!isCreating && generation !== undefined)
    refuse('invalid_request', 'source_generation needs ?create=true.', { field: '/source_generation' });
  return {
    ...(flagOf('replace', query.replace) && { replace: true }),
    ...(isCreating && { create: { source_generation: generation ?? '' } }),
  };
}

/** Builds the mutation that gives a group its filter. */
async function configurationOf(
  call: GroupCall,
  { expected_identity, rebind, ...wanted }: Omit<ConfigureGroupRequest, 'operation_id' | 'overrule' | 'strict_check'>,
  flags: Flags,
): Promise<Extract<Mutation, { kind: 'bind' | 'configure_group' }>> {
  const { group } = call;
  if (rebind === true && wanted.filter_id === undefined) {
    refuse('invalid_request', '"rebind" requires the "filter_id" and "revision" of a saved filter.', {
      field: '/rebind',
    });
  }
  const { use, ...named } = await resolveFilterUse(call, wanted, { stream: group.stream });
  if (rebind !== true || !('revision' in use))
    return { kind: 'configure_group', group, use, ...named, ...flags, ...(expected_identity && { expected_identity }) };
  if (flags.replace || flags.create)
    refuse('invalid_request', '"rebind" cannot be combined with ?replace or ?create. Leave it out.', {
      field: '/rebind',
    });
  if (expected_identity !== undefined) {
    refuse(
      'invalid_request',
      '"expected_identity" cannot be combined with "rebind". Use the If-Match header instead.',
      { field: '/expected_identity' },
    );
  }
  return { kind: 'bind', group, ...use };
}
