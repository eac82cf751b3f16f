/**
 * The test files that guard against a lost, invented or leaked record. CI always runs them, so that such a bug shows in
 * the change that makes it. If CI gets too slow, shrink one with `testSize`, but never move it to the release suite.
 * guards.test.ts checks that.
 */

/** Readers get each match once and in order, and nothing else. */
const AGAINST_LOSS = [
  // The listener, in front of a mock cluster
  'views/drift/drift.long',
  'views/proxy/fetch/fetches.long',
  'views/proxy/fetch/gaps.long',
  'views/proxy/fetch/progress.long',
  'views/proxy/fetch/read-on.long',
  'views/proxy/fetch/views.long',
  'views/proxy/floors/floors.long',
  'views/proxy/floors/notes.long',
  'views/proxy/passes/compression.long',
  'views/proxy/passes/joined-batches.long',
  'views/proxy/passes/joins.long',
  'views/proxy/passes/large-records.long',
  'views/proxy/view-logs/kept-data.long',
  'views/proxy/view-logs/large-records.long',
  'views/proxy/view-logs/log-end.long',
  'views/proxy/view-logs/outages.long',
  'views/proxy/view-logs/random-tables.long',
  'views/proxy/view-logs/distant-simulation.long',
  'views/proxy/view-logs/simulation.long',
  'views/proxy/view-logs/simulation.plain',
  'views/proxy/view-logs/tenants.long',
  'views/topics/copy-offsets.long',
  'views/positions/rewind-plan',
  'views/positions/one-answer.long',
  'views/life/lives.long',
  'views/life/situations.long',
  'engine/rewrite/tables.long',
  'engine/rewrite/altered-tables.long',
  'views/topics/properties.long',
  'views/proxy/floors/mirrored.long',
  'views/proxy/floors/reset-mark.long',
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
  'engine/codec/json/shapes.long',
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
  'server/http/sparse.long',
  'server/http/record-lists.long',
  'api/record-lists.long',
  'server/http/routes/generated-callers.long',
  'integration/mqtt/aedes.plain',
  'integration/mqtt/many-subscribers.plain',
  'server/http/segments-and-stores.long',
  'integration/deploy/reverse-proxies.plain',
  'integration/http/recovery.long',
  'integration/http/shutdown.plain',
  'integration/iggy/service.plain',
  'integration/kafka/dead-leader.long',
  'integration/kafka/live-log.plain',
  'connectors/kafka/compatible-brokers.long',
  'engine/scan/columns/prefilter.long',
  'engine/scan/given-segments',
  'engine/scan/torn-writes.long',
  'search/by-key.long',
  'search/cut-logs.long',
  'search/far-link.long',
  'search/misses.long',
  'search/narrowing.long',
  'search/partitions',
  'search/random-clusters.long',
  'search/random-topics.long',
  'search/search.long',
  'engine/source/socket-threads.long',
  // Our own consumers, and the catalog with their offsets
  'server/catalog/model',
  'client/abandoned-reads',
  'client/mixed-reads.property',
  'integration/client/scenarios/all-clients.long',
  'integration/client/sparse-scans.plain',
  'integration/client/under-fire.long',
  'integration/client/whole-scans.plain',
  'integration/client/record-lists.plain',
  'engine/filter/dialect/plain-values',
  'integration/cli/login.long',
];

/** Nobody gets a record or a field that their ACLs or their view keep from them. */
const AGAINST_LEAKS = [
  // Who may read
  'server/http/auth/single-sign-on.long',
  'server/http/routes/drop.long',
  'integration/private-views/logins.long',
  'integration/private-views/requests.long',
  'integration/private-views/rights.long',
  'views/proxy/fetch/gate',
  'server/catalog/view-changes.long',
  'cli/apply-tenants.long',
  'cli/tenant-tables.long',
  'cli/view-undo.long',
  'views/topics/kept-through-changes.long',
  'views/proxy/rights',
  'views/proxy/view-logs/private-views.long',
  'views/proxy/view-logs/revocation.plain',
  'views/proxy/view-logs/rights.long',
  // Hints, which can quote a rejected record
  'server/http/hints.long',
  // Memory that callers use in turn
  'engine/fuzz/json-bodies.long',
  'server/http/reused-bodies.long',
  // Revoked keys, logins and authorities
  'config/pem-files.long',
  'server/http/auth/renewed-access.long',
  'server/http/auth/tokens',
  'views/proxy/logins/logins.long',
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
  'views/proxy/passes/worker-memory.long',
  'views/proxy/view-logs/hidden-fields.long',
  'engine/rewrite/any-depth.plain',
  'engine/rewrite/avro.plain',
  'engine/rewrite/json',
  'engine/rewrite/protobuf',
  'engine/rewrite/random-avro.long',
  'engine/rewrite/random-json-schemas.long',
  'engine/rewrite/random-json.long',
  'engine/rewrite/random-protobuf.long',
  'views/tasks/compare/random-pairs.long',
  'views/topics/private-views.long',
  'views/topics/strict.long',
  'views/topics/why.long',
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
  'views/proxy/view-logs/kept-data.long': ['with 8 MiB for all that is kept'],
  'search/search.long': ['what a search fetches', 'is within its limit'],
};
