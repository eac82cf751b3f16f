/** The pipes of docs/guides/recipes.md into DuckDB, with hard values and with searches that break off. */
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { blocksUnder } from '../../docs/pages.js';
import { writeDuckdb } from '../../setup/duckdb.js';
import { MAIN } from '../../support/command.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Recipe } from './recipe.js';

const BLOCKS = blocksUnder('docs/guides/recipes.md', 'Sums, percentiles and Parquet');
const SHOWN = BLOCKS.flatMap(({ language, text }) => (language === 'text' ? [text] : []));
/** More rows than DuckDB samples, which is 20,480. */
const ROWS = 50_000;

function sale(total: string, id = '1', region = 'eu'): string {
  return `{"id":${id},"status":"paid","region":${JSON.stringify(region)},"total":${total},"ms":1}\n`;
}

function follow(replacements: Record<string, string> = {}) {
  const recipe = new Recipe(BLOCKS, replacements);
  writeDuckdb(recipe.folder);
  const [start, sum, parquet] = recipe.commands as [string, string, string];
  return { recipe, start, sum, parquet, input: join(recipe.folder, 'sales.ndjson') };
}

it('a topic gives the results that the page shows for the file, and has times', async () => {
  const [{ address }, topic] = [sharedBroker(), `sales-${process.pid}`];
  const { recipe, start, sum, parquet, input } = follow({ 'sales.ndjson': `kafka://${address}/${topic} --since 1d` });
  const client = KafkaClient.start(address);
  onTestFinished(() => client.stop());
  await client.createTopic(topic);
  const [values, timestamp] = [readFileSync(input, 'utf8').trimEnd().split('\n'), Date.now()];
  await client.produce({ topic, records: values.map((value) => ({ value, timestamp })) });
  expect(await recipe.run(start, sum, parquet)).toEqual({ code: 0, out: SHOWN.join(''), error: '' });

  const timed = start.replace('total,ms', 'total,record.time').replace("ms: 'DOUBLE'", "time: 'TIMESTAMPTZ'");
  const { out } = await recipe.run(timed, 'paid | duckdb -csv -noheader -c "SELECT epoch_ms(max(time)) FROM $ROWS"');
  expect(out).toBe(`${timestamp}\n`);
});

it('integers, decimals and texts reach Parquet unchanged', async () => {
  const { recipe, start, parquet, input } = follow();
  const rows = [
    { id: '9223372036854775807', region: 'a,"b"\n#c\r\n\rd', total: '9999999999999999.99' },
    { id: '-9223372036854775808', region: '+4915112345', total: '-0.01' },
    { id: '9007199254740993', region: ' =Köln ', total: '1234567890123456.78' },
  ];
  writeFileSync(input, rows.map(({ id, region, total }) => sale(total, id, region)).join(''));
  expect(await recipe.run(start, parquet)).toMatchObject({ code: 0, error: '' });
  const { out } = await recipe.run(`duckdb -json -c "SELECT COLUMNS(* EXCLUDE ms)::VARCHAR FROM 'paid.parquet'"`);
  expect(JSON.parse(out)).toEqual(rows);
});

it('a fraction after many whole numbers counts, where a guessed type would round it', async () => {
  const { recipe, start, sum, input } = follow();
  writeFileSync(input, sale('1').repeat(ROWS) + sale('1.4'));
  expect((await recipe.run(start, sum)).out).toContain(`eu,${ROWS + 1}.40,`);
  expect((await recipe.run(start, `ROWS="read_csv('/dev/stdin')"`, sum)).out).toContain(`eu,${ROWS + 1},`);
});

it('a missing field, a null and an empty text are left out, and any other text is an error', async () => {
  const { recipe, start, sum, input } = follow();
  writeFileSync(input, sale('2') + sale('null') + sale('""') + sale('3').replace('total', 'other'));
  const counts = 'paid | duckdb -csv -noheader -c "SELECT sum(total), count(total), count(*) FROM $ROWS"';
  expect((await recipe.run(start, counts)).out).toBe('2.00,1,4\n');
  appendFileSync(input, sale('"free"'));
  expect(await recipe.run(start, sum)).toMatchObject({ code: 1, out: '', error: expect.stringContaining('free') });
});

const MANY = Array.from({ length: ROWS }, (_, id) => sale('1', String(id))).join('');

it.each<[string, number, (input: string, recipe: Recipe) => void]>([
  ['a broken record', 2, (input) => appendFileSync(input, '{"status":"paid","total":\n')],
  ['half of a compressed file', 2, (input) => writeFileSync(input, gzipSync(MANY).subarray(0, ROWS))],
  ['no file', 2, (input) => rmSync(input)],
  ['no match', 1, (input) => writeFileSync(input, '{"status":"open"}\n')],
  [
    'a search that is killed after a row',
    137,
    (_, recipe) => recipe.writeProgram('winnow', `"${process.execPath}" "${MAIN}" "$@" -m 1; kill -KILL $$`),
  ],
])('%s gives no total, and leaves the Parquet file as it was', async (_, code, spoil) => {
  const { recipe, start, sum, parquet, input } = follow();
  await recipe.run(start, parquet);
  spoil(input, recipe);
  expect(await recipe.run(start, sum)).toMatchObject({ code, out: '' });
  expect((await recipe.run(start, parquet)).out).toBe(SHOWN[1]);
  expect(await recipe.run(start, 'set +o pipefail', sum), 'without pipefail').toMatchObject({ code: 0 });
});
