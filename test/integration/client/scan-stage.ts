/** What the tests of the Python and the Rust client need for their scans: files of records, and services with TLS. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32c } from '@node-rs/crc32';
import { issueIdentity } from '../../support/certificates.js';
import { fuzzSeed } from '../../support/fuzz-mode.js';
import { serviceWith } from '../../support/http-service.js';
import type { HttpTls } from '../../support/http-tls.js';
import { ModelLog } from '../../support/kafka/model-log.js';
import { writeRandomLogs } from '../../support/random/random-stored.js';

/** The highest that Kafka has. A double would round it. */
const PRODUCER_ID = 2n ** 63n - 1n;

/** Writes `transactions.log` into the store: offset 0 is aborted at 1, and offset 2 is committed at 3. */
function writeTransactions(store: string): string {
  const log = new ModelLog(0, () => undefined);
  for (const outcome of ['abort', 'commit'] as const) {
    log.append(['{"n":100}'], { producer: 7 });
    log.endTransaction(7, outcome);
  }
  const batches = log.now.batches.map(({ bytes }) => Buffer.from(bytes));
  for (const batch of batches) {
    batch.writeBigInt64BE(PRODUCER_ID, 43);
    batch.writeUInt32BE(crc32c(batch.subarray(21)), 17);
  }
  const path = join(store, 'transactions.log');
  writeFileSync(path, Buffer.concat(batches));
  return path;
}

/** Signs the client's key as most recipes do. OpenSSL before 3.2 then makes a certificate of version 1. */
function signWithoutExtensions({ folder, ca, client }: HttpTls): string {
  const path = join(folder, 'bare.crt');
  const input = execFileSync('openssl', ['req', '-new', '-key', client.key, '-subj', '/CN=bare']);
  execFileSync('openssl', ['x509', '-req', '-CA', ca.cert, '-CAkey', ca.key, '-out', path], { input, stdio: 'pipe' });
  return path;
}

/** Returns the variables that tell the tests where all that is. `stopServices` stops the services. */
export async function stageScans(store: string, tls: HttpTls): Promise<Record<string, string>> {
  writeRandomLogs(store, fuzzSeed(1));
  const oneWay = await serviceWith(tls.oneWay);
  const mutual = await serviceWith(tls.mutual);
  return {
    TRANSACTIONS_FILE: writeTransactions(store),
    PORT_ONE_WAY: `https://127.0.0.1:${oneWay.port}`,
    PORT_MUTUAL: `https://127.0.0.1:${mutual.port}`,
    PORT_CA: tls.ca.cert,
    PORT_CLIENT: tls.client.both,
    PORT_BARE_CLIENT: signWithoutExtensions(tls),
    PORT_STRANGER: issueIdentity(tls.folder, 'stranger', '/CN=stranger').both,
  };
}
