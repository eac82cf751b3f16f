/** The driver for Node's libraries: `node node-driver.js kafkajs|platformatic`. See `protocol.ts`. */
import { createInterface } from 'node:readline';
import type { Command, Line, NodeConsumer, Report } from './protocol.js';

const { open } = await (process.argv[2] === 'kafkajs'
  ? import('./kafkajs-consumer.js')
  : import('./platformatic-consumer.js'));
const consumers = new Map<number, Promise<NodeConsumer>>();

async function obey(command: Line<Command>): Promise<void> {
  const { id } = command;
  const report = (content: Report): void => console.log(JSON.stringify({ id, ...content }));
  try {
    if (command.do === 'open') consumers.set(id, open(command, report));
    const consumer = await consumers.get(id)!;
    if (command.do === 'seek') await consumer.seek(command.partition, command.offset);
    if (command.do === 'close') await consumer.close();
  } catch (error) {
    report({ error: String(error) });
  }
  if (command.do === 'close') report({ closed: true });
}

for await (const line of createInterface({ input: process.stdin })) void obey(JSON.parse(line));
process.exit();
