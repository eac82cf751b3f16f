/** Writes what a consumer needs to read a view or a group, with names quoted for each language. */
import { commandText, shellWord } from '../../core/shell-word.js';
import type { TopicLocation } from '../parts/place.js';
import { escapeOf } from '../records/hidden.js';

interface KafkaConsumerSettings {
  readonly address: string;
  readonly tls: boolean;
  /** The mechanism, such as `PLAIN`, if consumers must log in. */
  readonly sasl?: string | undefined;
  /** The cluster's region, if that login is by IAM. */
  readonly iamRegion?: string | undefined;
  readonly topic: string;
  /** Undefined for a view, which any group can read. */
  readonly group: string | undefined;
  /** For a private view, `group.id` is the placeholder GROUP, as in the ACL commands that the console shows. */
  readonly isPrivate?: boolean;
}

const JAVA_SECURITY = 'org.apache.kafka.common.security';
const TOKEN_URL = 'sasl.oauthbearer.token.endpoint.url=TOKEN_URL';

export function propertyLines(reading: KafkaConsumerSettings): string {
  const { address, topic, group, isPrivate, iamRegion } = reading;
  // The proxy finds a Fetch's group by its client id. Set one, because most libraries default to a fixed id.
  const ids =
    group === undefined
      ? [`group.id=${isPrivate ? 'GROUP' : 'my-app'}`]
      : [`group.id=${propertyValue(group)}`, `client.id=${propertyValue(group)}`];
  const first = [`# Subscribe to the topic ${propertyValue(topic)}`, `bootstrap.servers=${address}`];
  const loginOf = iamRegion === undefined ? javaLogin : () => javaIamLogin(iamRegion);
  return [...first, ...securitySettings(reading, loginOf), ...ids, 'auto.offset.reset=earliest'].join('\n');
}

export function kcatLine(reading: KafkaConsumerSettings): string {
  const { address, topic, group } = reading;
  const start = [`kcat -b ${shellWord(address)}`, ...securitySettings(reading, librdkafkaLogin)].join(' -X ');
  if (group === undefined) return `${start} -C -t ${shellWord(topic)}`;
  const member = `-G ${shellWord(group)} -X ${shellWord(`client.id=kcat-${group}`)} -X auto.offset.reset=earliest`;
  return commandText(`${start} ${member}`, [topic]);
}

function securitySettings({ tls, sasl }: KafkaConsumerSettings, loginOf: (mechanism: string) => string[]): string[] {
  if (sasl === undefined) return tls ? ['security.protocol=SSL'] : [];
  return [`security.protocol=${tls ? 'SASL_SSL' : 'SASL_PLAINTEXT'}`, `sasl.mechanism=${sasl}`, ...loginOf(sasl)];
}

function javaLogin(mechanism: string): string[] {
  if (mechanism === 'OAUTHBEARER')
    return [
      `sasl.jaas.config=${JAVA_SECURITY}.oauthbearer.OAuthBearerLoginModule required clientId="READER" clientSecret="SECRET";`,
      `sasl.login.callback.handler.class=${JAVA_SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler`,
      '# Start Java with -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=TOKEN_URL',
      TOKEN_URL,
    ];
  const module = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  return [`sasl.jaas.config=${JAVA_SECURITY}.${module} required username="READER" password="PASSWORD";`];
}

function javaIamLogin(region: string): string[] {
  return [
    `sasl.jaas.config=${JAVA_SECURITY}.oauthbearer.OAuthBearerLoginModule required;`,
    'sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler',
    `# Start Java with aws-msk-iam-auth on its class path, and with AWS_REGION=${region}`,
  ];
}

function librdkafkaLogin(mechanism: string): string[] {
  if (mechanism !== 'OAUTHBEARER') return ['sasl.username=READER', 'sasl.password=PASSWORD'];
  const client = ['sasl.oauthbearer.client.id=READER', 'sasl.oauthbearer.client.secret=SECRET'];
  return ['sasl.oauthbearer.method=oidc', ...client, TOKEN_URL];
}

interface TypeScriptConsumerSettings {
  readonly address: string;
  readonly needsKey: boolean;
  readonly place: TopicLocation;
  readonly group: string;
  readonly generation: string;
}

export function clientLines({ address, needsKey, place, group, generation }: TypeScriptConsumerSettings): string {
  const quoted = JSON.stringify;
  const source = `${place.kind}: ${quoted(place.name)}${generation && `, generation: ${quoted(generation)}`}`;
  return `import { Winnow } from "winnow/client";

const winnow = new Winnow({ address: ${quoted(address)}${needsKey ? ', token: process.env.WINNOW_TOKEN' : ''} });
const topic = winnow.stream(${quoted(place.stream)}).topic(${quoted(place.topic)}, { ${source} });
for await (const record of topic.consumerGroup(${quoted(group)}).consumer()) {
  console.log(record.offset, new TextDecoder().decode(record.payload));
}`;
}

/** Escapes a value for a .properties file, which Java reads as Latin-1, with backslash escapes and no leading space. */
function propertyValue(value: string): string {
  return value.replace(/^ |[^ -~]|\\/g, escapeOf);
}
