/**
 * Ends TLS in front of the loopback port `TARGET_PORT`, because Winnow's HTTP port has none. `IDENTITY` is a file with
 * the key and the certificate. It starts and stops like `winnow serve`.
 */
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';

const identity = readFileSync(process.env['IDENTITY']!);
const server = createServer({ key: identity, cert: identity, noDelay: true }, (caller) => {
  const target = connect({ host: '127.0.0.1', port: Number(process.env['TARGET_PORT']), noDelay: true });
  // The caller reports a broken connection.
  pipeline(caller, target, caller, () => {});
});
process.once('SIGTERM', () => process.exit(0));
server.listen(0, '127.0.0.1', () => {
  const { port } = server.address() as AddressInfo;
  console.log(JSON.stringify({ msg: 'listening', address: `https://localhost:${port}` }));
});
