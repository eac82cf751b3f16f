/** An entry of `[brokers]` that points to a client's file: `file:PATH`, or `file:PATH?OPTIONS`. */
import { homedir } from 'node:os';
import { isAbsolute } from 'node:path';
import { anchorBrokerUrl } from '../broker-url.js';
import { readRemoteUrl, type RemoteSettings } from '../remote-url.js';
import { absolutePath, type SettingFault } from '../setting.js';
import { type ClientFile, readClientFile } from './client-file.js';

const REFERENCE = /^file:(?:\/\/)?([^?]*)/;

/** Reads a `file:` entry. Any other text is parsed as a broker's URL. */
export function readBrokerEntry(text: string): RemoteSettings | ClientFile | SettingFault {
  const [reference, written] = REFERENCE.exec(text) ?? [];
  if (reference === undefined)
    return /^[^:]*\.(properties|conf|config)$/.test(text)
      ? { fault: "write file: before the path of a client's file" }
      : readRemoteUrl(text);
  const path = written!.replace(/^~(?=[/\\])/, homedir);
  if (!isAbsolute(path)) return { fault: 'expected an absolute path after file:' };
  return readClientFile(path, new URLSearchParams(text.slice(reference.length)));
}

/** Makes the relative paths in an entry absolute, starting from `folder`. */
export function anchorBrokerEntry(text: string, folder: string): string {
  return anchorBrokerUrl(text, folder).replace(REFERENCE, (_, path: string) => `file:${absolutePath(path, folder)}`);
}
