/** Shows a search as a `winnow grep` line, or as a request to the service. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Source } from '../../client/client.js';
import { namesStreams, sourceWord } from '../../api/service-path.js';
import { commandText } from '../../core/shell-word.js';
import { Fold, Tabs } from '../parts/controls.js';
import { Snippet } from '../parts/copy.js';
import { Dialog } from '../parts/dialog.js';
import { type Session, UI_KEY_NAME, useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { curlOf, grepOf, type GrepSetting, serverOf } from './command.js';
import type { SearchQuery } from './question.js';

interface CommandDialogProps {
  readonly question: SearchQuery;
  readonly isLive: boolean;
  readonly onClose: () => void;
}

export function CommandDialog({ question, isLive, onClose }: CommandDialogProps): VNode {
  const session = useSession();
  const [tool, setTool] = useState('winnow grep');
  const load = useLoad(async () => {
    const setting = await loadGrepSetting(session, question, isLive);
    return { ...grepOf(question, setting), isDirect: serverOf(question, setting) !== undefined };
  }, [question]);
  return (
    <Dialog title="This search as a command" isWide onClose={onClose}>
      <Loaded load={load}>
        {(grep) =>
          'whyNot' in grep ? (
            <>
              <p>
                There is no <code>winnow grep</code> line for this search. {grep.whyNot} This asks the service:
              </p>
              <CurlLine question={question} />
            </>
          ) : (
            <>
              <Tabs label="Command" names={['winnow grep', 'curl']} value={tool} onChoose={setTool} />
              {tool === 'curl' ? <CurlLine question={question} /> : <GrepLine {...grep} />}
            </>
          )
        }
      </Loaded>
    </Dialog>
  );
}

export async function loadGrepSetting(
  { winnow, me, address }: Session,
  question: SearchQuery,
  isLive: boolean,
): Promise<GrepSetting> {
  const { broker, store, topics: names = [question.source.topic] } = question;
  const { kafka } = me.info;
  const sources = await winnow.sources();
  const named: Source = broker === undefined ? { kind: 'store', name: store! } : { kind: 'broker', name: broker };
  const source = sources.find(({ kind, name }) => kind === named.kind && name === named.name);
  const entries = source === undefined ? [] : await Array.fromAsync(winnow.topics(source, { offsets: false }));
  const path = [sourceWord(named, sources), ...(namesStreams(named, entries) ? [question.source.stream] : [])];
  const hasView = entries.some(({ topic, is_view }) => is_view && names.includes(topic));
  const hasComma = entries.some(({ topic }) => topic.includes(','));
  // No need to test for private views: where they exist, the proxy requires SASL or a client certificate.
  const isOpen = kafka?.address !== undefined && kafka.sasl === undefined && !kafka.needs_certificate;
  const proxy = isOpen ? `${kafka.tls ? 'kafkas' : 'kafka'}://${kafka.address}` : undefined;
  return { source, hasView, hasComma, proxy, service: { address, path }, isLive };
}

function GrepLine({ line, isDirect }: { line: string; isDirect: boolean }): VNode {
  if (!isDirect) return <ServiceLine line={line} />;
  return (
    <>
      <Snippet text={line} />
      <p class="muted">
        It prints every match, on a machine that reaches this address. If the address has words in capitals, put your
        own credentials and files in their place.
      </p>
    </>
  );
}

function ServiceLine({ line }: { line: string }): VNode {
  const { me, address } = useSession();
  const isSignedOn = me.info.groups !== undefined;
  return (
    <>
      <Snippet text={line} />
      {isSignedOn ? (
        <p>
          First sign in with <code>{commandText('winnow login', [address])}</code>.
        </p>
      ) : (
        <TokenStep />
      )}
      <p class="muted">It asks this service, with your permissions, and prints every match.</p>
    </>
  );
}

function TokenStep(): VNode | null {
  const { name } = useSession().me.info;
  if (name === undefined) return null;
  return (
    <p>
      First set <code>WINNOW_TOKEN</code> to{' '}
      {name === UI_KEY_NAME ? 'the secret in the link that winnow ui printed' : 'your key or token'}.
    </p>
  );
}

function CurlLine({ question }: { question: SearchQuery }): VNode {
  const { me, address } = useSession();
  const { name } = me.info;
  return (
    <>
      <Snippet text={curlOf(question, address, name !== undefined)} />
      <TokenStep />
      <p class="muted">
        It prints one line for each match, and reads for up to 10 seconds, so it may not find them all.
      </p>
      <Fold title="How to get all matches">
        <p>
          It has read everything only if its last line has <code>"is_complete":true</code>. Otherwise add that line's{' '}
          <code>continuation</code> to the request.
        </p>
      </Fold>
    </>
  );
}
