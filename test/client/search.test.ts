/** The loop over a search ends without an error only if the search is complete, or the caller has allowed gaps. */
import { expect, it } from 'vitest';
import { cel, type SearchOptions, Winnow } from '../../src/client/client.js';

const totals = { examined: 2, examined_bytes: 20, matched: 0, broken: 0, deleted: 0, left_out: {} };
const END = { frame: 'end', stop: 'end_of_range', is_complete: false, totals, partitions: [], continuation: 'c' };

function searchWith(options: Partial<SearchOptions>) {
  const bodies: object[] = [];
  const winnow = new Winnow({
    address: 'http://winnow.test',
    fetch: async (_url, init) => {
      bodies.push(JSON.parse(String(init!.body)));
      return new Response(`${JSON.stringify(END)}\n`);
    },
  });
  const source = { stream: 'shop', topic: 'orders' };
  return {
    bodies,
    search: winnow.search({ store: 'data', source, filter: cel`true`, until: new Date(1), ...options }),
  };
}

it('throws at an end that is not complete, and leaves `read_to_end` to the service', async () => {
  const { search, bodies } = searchWith({});
  await expect(search.finish()).rejects.toMatchObject({ name: 'SearchIncompleteError' });
  expect(bodies[0]).not.toHaveProperty('read_to_end');
});

it('ends normally if the caller has asked for a quick search', async () => {
  const { search, bodies } = searchWith({ read_to_end: false });
  expect([await search.finish(), bodies]).toMatchObject([{ is_complete: false }, [{ read_to_end: false }]]);
});
