/**
 * Parses `glue://REGION/REGISTRY`, and finds Glue's address as AWS's own tools do.
 *
 * Invariant: a signed request can be used by whoever sees it, so it travels without TLS only on loopback.
 */
import { isLoopback } from '../core/loopback.js';
import { readRegion, REGION_RULE } from './aws-region.js';

export interface GlueSettings {
  readonly region: string;
  /** The registry whose schemas are named after the topics. A version's id is found in any registry of the account. */
  readonly registry: string;
  /** The URL that requests go to. */
  readonly endpoint: string;
}

type Fault = { readonly fault: string };

/** The characters and length of a registry's name are Glue's. */
const GLUE_URL = /^glue:\/\/([^/]+)(?:\/([\w$#.-]{1,255}))?\/?$/;

/** Matches `eu-west-1` and `us-gov-east-1`. It catches a URL that has a registry's name where the region belongs. */
const REGION_SHAPE = /^[a-z]+(?:-[a-z]+)+-\d+$/;

/** AWS's serializer uses this registry unless it is given another. */
const DEFAULT_REGISTRY = 'default-registry';

/** Variables that override Glue's endpoint. The first that is set wins. */
const ENDPOINT_VARIABLES = ['AWS_ENDPOINT_URL_GLUE', 'AWS_ENDPOINT_URL'];

export function readGlueUrl(text: string, env: NodeJS.ProcessEnv): GlueSettings | Fault {
  const [, host, registry = DEFAULT_REGISTRY] = GLUE_URL.exec(text) ?? [];
  if (host === undefined)
    return { fault: 'expected glue://REGION or glue://REGION/REGISTRY, such as glue://eu-west-1/shop' };
  const region = readRegion(host);
  if (region === undefined) return { fault: `expected glue://REGION, and ${REGION_RULE}` };
  if (!REGION_SHAPE.test(region))
    return { fault: 'expected a region first, as in glue://REGION/REGISTRY, such as glue://eu-west-1/shop' };
  const endpoint = endpointOf(region, env);
  return typeof endpoint === 'string' ? { region, registry, endpoint } : endpoint;
}

function endpointOf(region: string, env: NodeJS.ProcessEnv): string | Fault {
  const isIgnored = env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS']?.toLowerCase() === 'true';
  const variable = isIgnored ? undefined : ENDPOINT_VARIABLES.find((name) => (env[name] ?? '') !== '');
  if (variable === undefined) return `https://glue.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}/`;
  const text = env[variable]!;
  if (!/^https?:\/\/[^?#@]+$/.test(text) || !URL.canParse(text))
    return { fault: `${variable} must be a URL such as https://HOST, without a user or a query` };
  const { protocol, hostname, href } = new URL(text);
  if (protocol === 'http:' && !isLoopback(hostname.replace(/^\[|\]$/g, '')))
    return { fault: `${variable} must begin with https:// unless it is on loopback, because requests are signed` };
  return href;
}
