/** Every route is known either to read records or not to, so that no new one escapes the audit. */
import { expect, it } from 'vitest';
import { READING_ROUTES } from '../../../src/server/http/audit/reading-routes.js';
import { allRoutes } from '../http/all-routes.js';

const OTHERS = {
  'only the catalog': `listGroupFilters createGroup deleteGroup getGroupFilter removeGroupFilter
    reviseGroupFilter listFilters createFilter getFilter changeFilter dropFilter listRevisions reviseFilter
    setRevisionState getOperation getOffsets acknowledge leaveGroup changeView skipViewRecord deleteView
    acceptViewDrift acceptGroupDrift`,
  'only what the request brings, and schemas': 'validateFilter testFilter testGroupFilter listSchemas',
  'names, sizes, offsets and times': `listSources listTopics checkView heartbeat resetOffset getIndex buildIndex
    dropIndex copyViewOffsets getKafkaLoad`,
  "the consumers' lag and faults":
    'listGroups getGroup getGroupById listViews getView getViewHistory getMetrics getStats',
  'the service itself': 'getCapabilities getMe getSignIn getLiveness getReadiness getOpenApi getKafkaListener',
};

it('each route is classed once. A route that reads also needs a request in reads.long.test.ts', () => {
  const classed = [...READING_ROUTES, ...Object.values(OTHERS).flatMap((ids) => ids.split(/\s+/))];
  expect(classed.toSorted()).toEqual(
    allRoutes()
      .map(({ id }) => id)
      .toSorted(),
  );
});
