/**
 * Looks up AWS credentials once, with the AWS SDK's default chain: variables, profiles, SSO, EKS, ECS and EC2.
 * Invariants: the SDK loads at the first lookup, and prints nothing. Our error messages reach API callers, and the
 * SDK's may quote the output of a `credential_process`, so ours repeat only the name of the SDK's error. Requests to
 * STS and SSO carry secrets, so they go without TLS only to loopback.
 */
import type { Agent } from 'node:http';
import type { DefaultProviderInit } from '@aws-sdk/credential-provider-node';
import { isLoopback } from '../../core/loopback.js';
import { NO_TUNNEL } from '../../core/tls/diagnosis.js';
import { killChildrenOnAbort } from './late-programs.js';

/** A lookup may take several requests, such as one to SSO and one to STS. Each usually takes less than a second. */
export const LOOKUP_MS_MAX = 8000;
/** The role session name is part of the principal that policies and logs see, so it must be stable across renewals. */
const SESSION_NAME = 'winnow';
/** What the SDK calls a session that the user hasn't named. */
const SDK_SESSION_NAME = /^aws-sdk-js-\d+$/;
const NO_KEYS = 'Could not load credentials from any providers';
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

export interface AwsKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

/** Its message has no subject, so the caller puts one in front: "Glue" + " needs AWS keys, but …". */
export class AwsKeysFault extends Error {
  /** True if another try won't help until somebody acts. */
  readonly isFinal: boolean;

  constructor(text: string, isFinal: boolean) {
    super(`needs AWS keys, but ${text}`);
    this.isFinal = isFinal;
  }
}

/** Roles are assumed at STS in `region`, unless AWS's settings name another. Throws an {@link AwsKeysFault}. */
export async function lookUpKeys(region: string): Promise<AwsKeys> {
  // The SDK has no options for these two.
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true';
  process.env['AWS_ROLE_SESSION_NAME'] ||= SESSION_NAME;
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
  const { ProxyAgent } = await import('../../config/proxy-agent.js');
  // A provider chain caches keys without an expiry for ever, so each lookup creates a new chain.
  const chain = defaultProvider(chainOptions(region, new ProxyAgent()));
  const over = new AbortController();
  const found = killChildrenOnAbort(over.signal, chain).catch((thrown: unknown) => {
    throw thrown instanceof AwsKeysFault ? thrown : toKeysFault(thrown);
  });
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      reject(
        new AwsKeysFault(
          `the lookup took more than ${LOOKUP_MS_MAX} ms. Winnow looks in ${describeKeySources()}`,
          false,
        ),
      );
      over.abort();
    }, LOOKUP_MS_MAX);
  });
  return Promise.race([found, late]).finally(() => clearTimeout(timer));
}

function chainOptions(region: string, httpsAgent: Agent): DefaultProviderInit {
  const httpAgent = loopbackAgent();
  const requestHandler = { requestTimeout: LOOKUP_MS_MAX, throwOnRequestTimeout: true, httpAgent, httpsAgent };
  return {
    ignoreCache: true,
    logger: SILENT,
    // A profile with a web identity ignores `clientConfig` and uses only this.
    parentClientConfig: { region: process.env['AWS_REGION'] || region, requestHandler },
    // Our callers try again. The SDK's own tries would go on after the lookup is over, and keep a command from ending.
    clientConfig: { requestHandler, maxAttempts: 1 },
    maxRetries: 0,
    clientPlugins: [
      {
        // A profile with a role ignores AWS_ROLE_SESSION_NAME.
        applyToStack: (stack) =>
          stack.add((next) => (call) => {
            const isUnnamed = SDK_SESSION_NAME.test(call.input.RoleSessionName);
            return next(isUnnamed ? { ...call, input: { ...call.input, RoleSessionName: SESSION_NAME } } : call);
          }),
      },
    ],
  };
}

/** An HTTP agent that connects only to loopback. The SDK uses it for every address that begins with `http://`. */
function loopbackAgent(): Agent {
  const agent = new (process.getBuiltinModule('node:http').Agent)();
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (options, done) => {
    if (isLoopback(options.host ?? '')) return connect(options, done);
    const advice = "AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_STS and a profile's endpoint_url must begin with https://";
    done!(new AwsKeysFault(`they would travel unencrypted. ${advice}, except on loopback`, true), undefined!);
    return undefined;
  };
  return agent;
}

function toKeysFault(thrown: unknown): AwsKeysFault {
  const { name, code, message, $fault } = thrown as NodeJS.ErrnoException & { $fault?: string };
  if (code === NO_TUNNEL) return new AwsKeysFault(`AWS ${message}`, false);
  // The SDK says the same if the agent that serves a container's role is down for a moment.
  if (message === NO_KEYS) return new AwsKeysFault(`Winnow got none from ${describeKeySources()}`, !isContainer());
  if (/\bSSO\b/i.test(message) && name.endsWith('ProviderError'))
    return new AwsKeysFault(`the profile's SSO session is missing or has expired. Run "aws sso login"`, true);
  const kind = /^\w{1,64}$/.exec(code ?? name)?.[0] ?? 'an error';
  const check = `"aws sts get-caller-identity" with the same settings tells more`;
  const isFinal = $fault === 'client' && !kind.startsWith('Throttl');
  return new AwsKeysFault(`the lookup failed with ${kind}. Winnow looks in ${describeKeySources()}. ${check}`, isFinal);
}

function isContainer(): boolean {
  const { env } = process;
  return Boolean(env['AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'] || env['AWS_CONTAINER_CREDENTIALS_FULL_URI']);
}

/** Lists, for error messages, where the chain looks with the current environment variables, in order. */
function describeKeySources(): string {
  const { env } = process;
  const files = "in AWS's credentials and config files";
  const named = env['AWS_PROFILE']
    ? [`the profile that AWS_PROFILE names ${files}`]
    : ['AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY', `the default profile ${files}`];
  const isInstance = (env['AWS_EC2_METADATA_DISABLED'] || 'false') === 'false';
  const machine = isContainer() ? ["the container's role"] : isInstance ? ["the EC2 instance's role"] : [];
  return [...named, 'AWS_WEB_IDENTITY_TOKEN_FILE', ...machine].join(', ');
}
