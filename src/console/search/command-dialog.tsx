/** Shows a search as a `winnow grep` line, or as a request to the service. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Fold, Tabs } from '../parts/controls.js';
import { Snippet } from '../parts/copy.js';
import { Dialog } from '../parts/dialog.js';
import { type Session, UI_KEY_NAME, useSession } from '../parts/session.js';
import { Loaded } from '../parts/states.js';
import { listOf, useLoad } from '../parts/use-load.js';
import { curlOf, grepOf, type GrepSetting } from './command.js';
import type { SearchQuestion } from './question.js';

interface CommandDialogProps {
  readonly question: SearchQuestion;
  readonly isLive: boolean;
  readonly onClose: () => void;
}

export function CommandDialog({ question, isLive, onClose }: CommandDialogProps): VNode {
  const session = useSession();
  const [tool, setTool] = useState('winnow grep');
  const load = useLoad(async () => grepOf(question, await settingOf(session, question, isLive)), [question]);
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
              {tool === 'curl' ? <CurlLine question={question} /> : <GrepLine line={grep.line} />}
            </>
          )
        }
      </Loaded>
    </Dialog>
  );
}

export async function settingOf(
  { winnow, me }: Session,
  question: SearchQuestion,
  isLive: boolean,
): Promise<GrepSetting> {
  const { broker, topics: names = [question.source.topic] } = question;
  const { kafka } = me.info;
  const source = (await winnow.sources()).find(({ kind, name }) => kind === 'broker' && name === broker);
  const mayHaveViews = source !== undefined && broker === kafka?.stream;
  const entries = mayHaveViews ? await listOf(winnow.topics(source, { ...question.source, offsets: false })) : [];
  const hasView = entries.some(({ topic, is_view }) => is_view && names.includes(topic));
  // A private view always needs a login.
  const isOpen = kafka?.address !== undefined && kafka.sasl === undefined && !kafka.needs_certificate;
  const listener = isOpen ? `${kafka.tls ? 'kafkas' : 'kafka'}://${kafka.address}` : undefined;
  return { source, hasView, listener, isLive };
}

function GrepLine({ line }: { line: string }): VNode {
  return (
    <>
      <Snippet text={line} />
      <p class="muted">
        It prints every match, on a machine that reaches this address. If the address has words in capitals, put your
        own login and files in their place.
      </p>
    </>
  );
}

function CurlLine({ question }: { question: SearchQuestion }): VNode {
  const { me, address } = useSession();
  const { name } = me.info;
  return (
    <>
      <Snippet text={curlOf(question, address, name !== undefined)} />
      {name !== undefined && (
        <p>
          First set <code>WINNOW_TOKEN</code> to{' '}
          {name === UI_KEY_NAME ? 'the secret in the link that winnow ui printed' : 'your key or token'}.
        </p>
      )}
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
