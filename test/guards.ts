/**
 * The test files that guard against a lost, invented or leaked record. CI always runs them, so that such a bug shows in
 * the change that makes it. If CI gets too slow, shrink one with `testSize`, but never move it to the release suite.
 * guards.test.ts checks that.
 */

/** Readers get each match once and in order, and nothing else. */
const AGAINST_LOSS = [
  // The listener, in front of a mock cluster
  'drift/drift.long',
  'listener/fetch/fetches.long',
  'listener/fetch/gaps.long',
  'listener/fetch/progress.long',
  'listener/fetch/read-on.long',
  'listener/fetch/views.long',
  'listener/floors/floors.long',
  'listener/floors/notes.long',
  'listener/passes/compression.long',
  'listener/passes/joined-batches.long',
  'listener/passes/joins.long',
  'listener/passes/large-records.long',
  'listener/view-logs/kept-data.long',
  'listener/view-logs/large-records.long',
  'listener/view-logs/log-end.long',
  'listener/view-logs/outages.long',
  'listener/view-logs/random-tables.long',
  'listener/view-logs/distant-simulation.long',
  'listener/view-logs/simulation.long',
  'listener/view-logs/simulation.plain',
  'listener/view-logs/tenants.long',
  'views/copy-offsets.long',
  'positions/rewind-plan',
  'positions/one-answer.long',
  'life/lives.long',
  'life/situations.long',
  'rewrite/tables.long',
  'rewrite/altered-tables.long',
  'views/properties.long',
  'listener/floors/mirrored.long',
  'listener/floors/reset-mark.long',
  // The listener, with real brokers and clients
  'integration/clients/defaults.long',
  'integration/clients/joined-batches.long',
  'integration/clients/position.long',
  'integration/clients/traps.long',
  'integration/deploy/handover.long',
  'integration/kafka/copy-offsets.plain',
  'integration/kafka/undo.long',
  'integration/listener/cluster.long',
  'integration/listener/consumers.long',
  'integration/listener/floors.long',
  'integration/listener/many-views.long',
  'integration/listener/overlapping-producers.long',
  'integration/listener/per-client.long',
  'integration/listener/restart.long',
  'integration/listener/tenant-groups.long',
  'integration/listener/why.long',
  'integration/life/lives',
  'integration/progress/differential.long',
  'integration/progress/distant-differential.long',
  'integration/progress/return-together.long',
  'integration/tools/differential.long',
  // Searches and scans
  'codec/json/shapes.long',
  'cli/documents.long',
  'cli/glue-registry.long',
  'cli/grep-lists.long',
  'cli/grep-options.long',
  'cli/grep-remote.long',
  'cli/large-lines.long',
  'cli/start.long',
  'cli/grep-encodings.long',
  'cli/grep-outage.long',
  'cli/archives',
  'cli/grep-small-files.long',
  'cli/reused-buffers',
  'integration/cli/grep-output',
  'integration/cli/preview',
  'http/sparse.long',
  'http/record-lists.long',
  'wire/record-lists.long',
  'http/routes/generated-callers.long',
  'integration/mqtt/aedes.plain',
  'integration/mqtt/many-subscribers.plain',
  'http/segments-and-stores.long',
  'integration/deploy/reverse-proxies.plain',
  'integration/http/recovery.long',
  'integration/http/shutdown.plain',
  'integration/iggy/service.plain',
  'integration/kafka/dead-leader.long',
  'integration/kafka/live-log.plain',
  'kafka/compatible-brokers.long',
  'scan/columns/prefilter.long',
  'scan/given-segments',
  'scan/torn-writes.long',
  'search/by-key.long',
  'search/cut-logs.long',
  'search/far-link.long',
  'search/misses.long',
  'search/narrowing.long',
  'search/partitions',
  'search/random-clusters.long',
  'search/random-topics.long',
  'search/search.long',
  'source/socket-threads.long',
  // Our own consumers, and the catalog with their offsets
  'catalog/model',
  'client/abandoned-reads',
  'client/mixed-reads.property',
  'integration/client/scenarios/all-clients.long',
  'integration/client/sparse-scans.plain',
  'integration/client/under-fire.long',
  'integration/cli/login.long',
];

/** Nobody gets a record or a field that their ACLs or their view keep from them. */
const AGAINST_LEAKS = [
  // Who may read
  'http/auth/single-sign-on.long',
  'integration/private-views/logins.long',
  'integration/private-views/requests.long',
  'integration/private-views/rights.long',
  'listener/fetch/gate',
  'catalog/view-changes.long',
  'cli/apply-tenants.long',
  'cli/tenant-tables.long',
  'cli/view-undo.long',
  'views/kept-through-changes.long',
  'listener/rights',
  'listener/view-logs/private-views.long',
  'listener/view-logs/revocation.plain',
  'listener/view-logs/rights.long',
  // Memory that callers use in turn
  'fuzz/json-bodies.long',
  'http/reused-bodies.long',
  // Revoked keys, logins and authorities
  'config/pem-files.long',
  'http/auth/renewed-access.long',
  'http/auth/tokens',
  'listener/logins/logins.long',
  // Hidden fields, and changes that would show more
  'cli/apply.long',
  'cli/check/every-feed.long',
  'cli/check/passing-deletes.long',
  'integration/console/deliver',
  'integration/console/groups',
  'integration/docs/commands.long',
  'integration/kafka/two-registries.long',
  'integration/private-views/hidden-fields.long',
  'integration/private-views/slips.long',
  'listener/passes/worker-memory.long',
  'listener/view-logs/hidden-fields.long',
  'rewrite/any-depth.plain',
  'rewrite/avro.plain',
  'rewrite/json',
  'rewrite/protobuf',
  'rewrite/random-avro.long',
  'rewrite/random-json-schemas.long',
  'rewrite/random-json.long',
  'rewrite/random-protobuf.long',
  'scan/compare/random-pairs.long',
  'views/private-views.long',
  'views/strict.long',
  'views/why.long',
  // That these tests notice a leak
  'mutants/mutants.long',
];

/** Paths under test/, without `.test.ts`. */
export const GUARDS: readonly string[] = [...AGAINST_LOSS, ...AGAINST_LEAKS];

/**
 * The start of the name of each `releaseTest` in those files. Add one only if it guards something else, such as speed, or
 * if a test in CI checks the same rule.
 */
export const LEFT_TO_RELEASE: Readonly<Record<string, readonly string[]>> = {
  // view-logs/simulation has cut logs.
  'integration/listener/cluster.long': ["a view's readers go back"],
  // listener/floors has a deleted group. This needs Kafka's commands.
  'integration/listener/floors.long': ['kafka-consumer-groups shows the lag'],
  // These repeat a rule with another client, or with real ones where view-logs/private-views has a mock.
  'integration/private-views/hidden-fields.long': ["Connect's JsonConverter"],
  'integration/private-views/logins.long': [
    'Java gets what its login gets',
    "connections outlast the broker's sessions",
  ],
  'integration/private-views/rights.long': ['is renewed by clients', "while Winnow's login may not read the base"],
  // A second control.
  'integration/private-views/slips.long': ['apply delivers the marker through a replica without views.strict'],
  // These are about the console's dialogs and lists.
  'integration/console/deliver': ['saves a filter, adds a revision', 'lists saved filters in pages'],
  'integration/console/groups': ['offers no Cancel', 'resets to a time', 'shows no old figures', 'shows a hundred'],
  // These are about fairness, memory and sizes.
  'cli/apply.long': ['reads more groups than a page holds'],
  'integration/http/recovery.long': ['the turns of shards'],
  'listener/view-logs/kept-data.long': ['with 8 MiB for all that is kept'],
  'search/search.long': ['what a search fetches', 'is within its limit'],
};
