/**
 * `npm run example:aedes`: runs the MQTT broker Aedes with the plug-in beside this file, on 127.0.0.1:1883 or `MQTT_PORT`.
 * It starts its own Winnow, unless `WINNOW_ADDRESS` names one. `WINNOW_TOKEN` is the API key for that one.
 *
 * To keep it short, a client's user name is its filter. A real broker would look the filter up by that name.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Aedes } from 'aedes';
import { openChannel } from './channel.js';
import { filterByContent } from './content-filter.js';

/** Starts `winnow serve` on a free port, and returns its address. It ends with this process. */
async function startWinnow(): Promise<string> {
  const command = fileURLToPath(new URL('dist/src/cli/main.js', import.meta.resolve('winnow/package.json')));
  const env = { WINNOW_LOG_LEVEL: 'error', ...process.env, WINNOW_HTTP_PORT: '0' };
  const child = spawn(process.execPath, [command, 'serve'], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => child.kill());
  for await (const line of createInterface(child.stdout)) return (JSON.parse(line) as { address: string }).address;
  throw new Error("Winnow didn't start.");
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit());

const { WINNOW_ADDRESS, WINNOW_TOKEN: token, MQTT_PORT = '1883' } = process.env;
const address = WINNOW_ADDRESS ?? (await startWinnow());
const channel = openChannel(
  `${address}/v1/channel?stream=mqtt&topic=messages`,
  { 'winnow-shard': 'aedes', ...(token !== undefined && { authorization: `Bearer ${token}` }) },
  (why) => console.error(JSON.stringify({ channel_lost: why, at: new Date() })),
);
// Aedes has only this many messages under way, 100 by default, and then makes publishers wait.
const broker = await Aedes.createBroker({ concurrency: 1000 });
filterByContent(broker, {
  channel,
  filterOf: (_client, username) => username,
  onLeftOut: ({ topic, payload }, reason, filters) =>
    console.error(
      JSON.stringify({ left_out: reason, topic, bytes: Buffer.byteLength(payload), at: new Date(), filters }),
    ),
  onWarning: ({ id }, { reason, hint }) => console.error(JSON.stringify({ client: id, warning: reason, hint })),
});
broker.on('clientError', ({ id }, { message }) => console.error(JSON.stringify({ client: id, error: message })));

const server = createServer(broker.handle).listen(Number(MQTT_PORT), '127.0.0.1');
await once(server, 'listening');
const { port } = server.address() as AddressInfo;
console.log(`Aedes listens at mqtt://127.0.0.1:${port}, and calls Winnow at ${address}. Try, in two more terminals:

  mosquitto_sub -h 127.0.0.1 -p ${port} -t 'orders/#' -u 'total > 20'
  mosquitto_pub -h 127.0.0.1 -p ${port} -t orders/eu -m '{"total": 40}'`);
