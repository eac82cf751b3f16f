/** Tells the topic and the broker of inputs, so that a filter can be checked against the topic's schema. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import type { Input, TopicInput } from './list.js';

/** Returns the name of an input's broker, which selects the schema registry. Undefined for a file. */
export function brokerIn(input: Input | TopicInput): string | undefined {
  if (input.kind === 'topic') return input.log.broker;
  return input.kind === 'partition' ? input.place.broker : undefined;
}

/** Returns the topic if all inputs are of the same one: addresses, folders such as `orders-0`, or segments in those. */
export function topicOf(inputs: readonly (Input | TopicInput)[]): string | undefined {
  const [topic, ...others] = new Set(inputs.map(topicOfOne));
  return others.length === 0 ? topic : undefined;
}

function topicOfOne(input: Input | TopicInput): string | undefined {
  const log = input.kind === 'topic' ? input.log : input.kind === 'partition' ? input.place : undefined;
  return log?.broker === undefined ? topicOfPath(input.name) : log.source.topic;
}

export function topicOfPath(name: string): string | undefined {
  if (!existsSync(name)) return undefined;
  const path = resolve(name);
  const isSegment = /^\d{20}\.log/.test(basename(path));
  if (!isSegment && !statSync(path).isDirectory()) return undefined;
  return /^([\w.-]+)-\d+$/.exec(basename(isSegment ? dirname(path) : path))?.[1];
}
