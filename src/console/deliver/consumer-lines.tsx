/** Shows the settings, command or code with which each kind of client can consume a view or a group. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Fold, Tabs } from '../parts/controls.js';
import { Snippet } from '../parts/copy.js';
import type { TopicLocation } from '../parts/place.js';
import { UI_KEY_NAME, useSession } from '../parts/session.js';
import { Loaded, Notes } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { clientLines, kcatLine, propertyLines } from './lines.js';
import { groupOf, type DeliveryTarget, targetHref } from './target.js';

/** One tab: a client's name, its snippet, a note below it, and `more` text in a collapsed section. */
type Choice = readonly [name: string, lines: string, note: string, more?: string];

const ONLY_WINNOW = "List only this address: a consumer that reaches the broker doesn't get the filter.";
const EMPTY_AT_BROKER = "List only this address: on the broker, the view's topic is empty.";
const ONLY_NOW = 'This address works only while `winnow ui` runs. Its terminal says how to serve for good.';
const TLS = ' A private CA, a client certificate or SASL needs its usual settings too.';
const TLS_WITH_SASL = ' A private CA or a client certificate needs its usual settings too.';
const CERTIFICATE = " Add the consumer's certificate and key, which the listener requires, and any private CA.";
const SASL = " Fill in the consumer's own Kafka credentials.";
const MECHANISM = " Change the mechanism if the consumer's differs from Winnow's.";
const FOR_JAVA = " The authentication settings are Java's. Clients built on librdkafka take those of kcat.";
const IAM = ' The consumer authenticates with its own AWS keys.';
const IAM_FOR_JAVA = " These settings are Java's. Other languages use AWS's signer for MSK. kcat can't sign.";

/** Names what kcat needs for a SASL mechanism. Debian 12's kcat has neither OIDC nor librdkafka 2.6.1. */
function kcatNeeds(mechanism = ''): string {
  if (mechanism === 'OAUTHBEARER') return ' Its librdkafka must be built with OIDC.';
  return mechanism.startsWith('SCRAM') ? ' Kafka 4 takes SCRAM only from librdkafka 2.6.1 or later.' : '';
}

interface ConsumerLinesProps {
  readonly target: DeliveryTarget;
  readonly place: TopicLocation | undefined;
  readonly isPrivate: boolean;
}

export function ConsumerLines({ target, place, isPrivate }: ConsumerLinesProps): VNode {
  const { winnow, me, address } = useSession();
  const [chosen, setChosen] = useState<string>();
  const own = target.kind === 'group' ? target : undefined;
  const load = useLoad(
    async () => (own ? (await groupOf(winnow, own).info()).identity.source_generation : ''),
    [targetHref(target)],
  );
  if (load.value === undefined) return <Loaded load={load} />;

  const { kafka } = me.info;
  const choices: Choice[] = [];
  const isElsewhere = place !== undefined && (place.kind === 'store' || place.name !== kafka?.stream);
  if (kafka?.address !== undefined && (!own || (own.stream === kafka.stream && !isElsewhere))) {
    const topic = target.kind === 'view' ? target.name : target.topic;
    const { tls, sasl, iam_region: iamRegion } = kafka;
    const reading = { address: kafka.address, tls, sasl, iamRegion, topic, group: own?.group, isPrivate };
    const ofSasl = iamRegion === undefined ? ([SASL, FOR_JAVA] as const) : ([IAM, IAM_FOR_JAVA] as const);
    const [ofLogin, ofJava, ofTls] = sasl ? [...ofSasl, TLS_WITH_SASL] : ['', '', TLS];
    const needed = ofLogin + (kafka.needs_certificate ? CERTIFICATE : '');
    const more = (ofLogin === SASL ? MECHANISM : '') + (tls && !kafka.needs_certificate ? ofTls : '');
    const effect = own ? 'It joins the group, so it takes records from the other members.' : 'It moves no offset.';
    choices.push([
      'Kafka properties',
      propertyLines(reading),
      (own ? ONLY_WINNOW : EMPTY_AT_BROKER) + needed,
      more + ofJava,
    ]);
    if (iamRegion === undefined) choices.push(['kcat', kcatLine(reading), effect + needed, more + kcatNeeds(sasl)]);
  }
  if (own && place) {
    const needsKey = me.info.grants !== undefined;
    const lines = clientLines({ address, needsKey, place, group: own.group, generation: load.value });
    const token = me.info.name === UI_KEY_NAME ? ' WINNOW_TOKEN is the secret in the URL that winnow ui printed.' : '';
    choices.push(['TypeScript', lines, `The TypeScript client keeps the group's offsets in Winnow's catalog.${token}`]);
  }
  const shown = choices.find(([name]) => name === chosen) ?? choices[0];
  if (!shown) return <p class="muted">The lines for a consumer are unavailable, because its source isn't known.</p>;
  return (
    <section class="stack" aria-label="Lines for a consumer">
      {choices.length > 1 && (
        <Tabs label="Client" names={choices.map(([name]) => name)} value={shown[0]} onChoose={setChosen} />
      )}
      <Snippet text={shown[1]} />
      <p class="muted">{shown[2]}</p>
      {shown[3] && <Fold title="Other clients and authentication methods">{shown[3]}</Fold>}
      <Notes texts={[me.info.name === UI_KEY_NAME && ONLY_NOW]} />
    </section>
  );
}
