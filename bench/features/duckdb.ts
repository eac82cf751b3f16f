/** Jobs that DuckDB does in Python. In their SQL, `orders` is the input as a table, and `FILE` is the input's path. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { runCommand } from './commands.js';
import type { Job, Run } from './feature.js';
import { type Input, LINES } from './inputs.js';

/** DuckDB is given the types, so that it needn't sample the file. It converts only the columns that a query names. */
const COLUMNS = JSON.stringify({
  id: 'VARCHAR',
  trace_id: 'VARCHAR',
  seq: 'BIGINT',
  created_at: 'VARCHAR',
  status: 'VARCHAR',
  channel: 'VARCHAR',
  customer: 'STRUCT(id VARCHAR, email VARCHAR, tier VARCHAR)',
  items: 'STRUCT(sku VARCHAR, qty INTEGER, price DOUBLE)[]',
  total: 'DOUBLE',
  currency: 'VARCHAR',
  shipping: 'STRUCT(city VARCHAR, zip VARCHAR, method VARCHAR)',
  payment: 'STRUCT(provider VARCHAR, attempts INTEGER)',
  note: 'VARCHAR',
  ip: 'VARCHAR',
  tags: 'VARCHAR[]',
  body: 'VARCHAR',
  data: 'VARCHAR',
}).replaceAll('"', "'");

/** The options of `COPY` for each form of output. */
const OUTPUTS = {
  text: "FORMAT csv, HEADER false, DELIMITER '\t', QUOTE '', ESCAPE ''",
  csv: 'FORMAT csv',
  json: 'FORMAT json',
};

const CONNECT = `import duckdb, json, sys, time
db = duckdb.connect(config={'autoinstall_known_extensions': False})
db.execute('SET enable_progress_bar = false')`;

/** Answers each line of SQL with a `Run`. */
const SERVE = `${CONNECT}
for line in sys.stdin:
    before = time.process_time()
    rows = db.execute(line).fetchall()
    ms = (time.process_time() - before) * 1000
    print(json.dumps({'cpuMs': ms, 'answer': '\\n'.join('\\t'.join(map(str, row)) for row in rows)}), flush=True)`;

/** Undefined if this Python has no DuckDB. */
export function findDuckdbVersion(python: string): string | undefined {
  const { status, stdout } = spawnSync(python, ['-c', 'import duckdb; print(duckdb.__version__)']);
  return status === 0 ? stdout.toString().trim() : undefined;
}

function bindInput(sql: string, path: string): string {
  const file = `'${(statSync(path).isDirectory() ? `${path}/*` : path).replaceAll("'", "''")}'`;
  const format = path.endsWith('.json') ? 'auto' : 'newline_delimited';
  const table = `read_json(FILE, format = '${format}', records = true, columns = ${COLUMNS})`;
  return sql.replaceAll('FROM orders', `FROM ${table}`).replaceAll('FILE', () => file);
}

/** Starts Python for one query, and writes the rows to a file, as a command's output is. */
export function duckdbCommand(sql: string, input: Input = LINES, output: keyof typeof OUTPUTS = 'text'): Job {
  return {
    name: 'DuckDB',
    needsDuckdb: true,
    run(stage, records) {
      const query = bindInput(sql, input(stage.options.data, records));
      const copy = `COPY (${query}) TO 'output' (${OUTPUTS[output]}, USE_TMP_FILE false)`;
      // Python exits with 1 after an exception, which for a command means that nothing matched.
      const script = `${CONNECT}\ntry: db.execute(sys.argv[1])\nexcept Exception as fault: print(fault, file=sys.stderr); sys.exit(2)`;
      return runCommand(stage, [stage.options.python, '-c', script, copy]);
    },
  };
}

async function startDuckdb(python: string): Promise<{ ask(sql: string): Promise<Run>; stop(): Promise<void> }> {
  const child = spawn(python, ['-c', SERVE], { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async ask(sql) {
      if (child.exitCode === null) child.stdin.write(`${sql}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error('DuckDB has ended.');
      return JSON.parse(value);
    },
    async stop() {
      child.stdin.end();
      await closed;
    },
  };
}

/** Runs the query in a process that stays, as a service does. */
export function warmDuckdb(sql: string, input: Input = LINES): Job {
  return {
    name: 'DuckDB, warm',
    isWarm: true,
    needsDuckdb: true,
    async run(stage, records) {
      const duckdb = await stage.keep('DuckDB', () => startDuckdb(stage.options.python));
      return duckdb.ask(bindInput(sql, input(stage.options.data, records)));
    },
  };
}
