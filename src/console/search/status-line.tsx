/** The line that says how far a search has read, and the list of what it couldn't read or evaluate. */
import type { VNode } from 'preact';
import { brokenOf } from '../../core/record/fault-advice.js';
import { currentAddress, hrefOf } from '../parts/address.js';
import { counted } from '../parts/format.js';
import { recordText } from '../parts/place.js';
import { Message } from '../parts/states.js';
import type { SearchReader } from './reading.js';
import type { SearchRun } from './run.js';
import { describeSkipped, isFilterError, cannotResume, type StatusText, troublesOf } from './status.js';

export function StatusLine({
  run,
  status,
  onAgain,
}: {
  run: SearchRun;
  status: StatusText;
  onAgain: () => void;
}): VNode {
  const { past, live } = run;
  const readings = live === undefined ? [past] : [live, past];
  const { phase, error } = live?.phase === 'reading' && past.error !== undefined ? past : (live ?? past);
  const isBusy = phase === 'new' || phase === 'reading';
  const canGoOn = phase !== 'ended' && !isFilterError(error) && (live !== undefined || !run.isFull);
  const isLost = readings.some((reading) => cannotResume(reading.error));
  return (
    <div class={`search-status ${status.tone}`}>
      <div class="row">
        <p role="status" aria-busy={isBusy} class="grow" tabIndex={-1}>
          <Message text={status.text} />
          <span class="unseen"> {describeSkipped(readings).join(', ')}</span>
        </p>
        {(isBusy || canGoOn) && (
          <button onClick={() => (isBusy ? run.stop() : isLost ? onAgain() : run.resume())}>
            {isBusy ? 'Stop' : isLost ? 'Start again' : phase === 'failed' ? 'Try again' : 'Continue'}
          </button>
        )}
      </div>
      <Gaps readings={readings} isOpen={status.nothing === 'unjudged'} />
    </div>
  );
}

export function Gaps({
  readings,
  isOpen = false,
}: {
  readings: readonly SearchReader[];
  isOpen?: boolean;
}): VNode | null {
  const gaps = describeSkipped(readings);
  if (gaps.length === 0) return null;
  const places = readings.flatMap((reading) => reading.places);
  const hrefTo = (record: string, topic: string | undefined): string =>
    hrefOf('search', { ...currentAddress().params, record, record_topic: topic });
  const troubles = troublesOf(readings);
  return (
    <details class="search-gaps" open={isOpen || troubles.some(({ topic }) => topic !== undefined)}>
      <summary>{gaps.join(', ')}</summary>
      <ul tabIndex={0}>
        {troubles.map(({ topic, partition, detail }) => (
          <li>
            {topic && <b>{topic}: </b>}
            <Message text={partition === undefined ? detail : `Partition ${partition}: ${detail}`} />
          </li>
        ))}
        {readings.some(({ leftOut }) => 'no_key' in leftOut) && (
          <li>"Latest per key" leaves out the records that have no key.</li>
        )}
        {readings.some(({ leftOut }) => Object.keys(leftOut).some((reason) => reason !== 'no_key')) && (
          <li>
            Left-out records have a value of another type than the filter expects, or can't be read with this codec. The
            service only counts them. "Explain" shows those of a sample.
          </li>
        )}
        {readings.some(({ unvalidated, broken, leftOut }) => unvalidated > 0 && broken + brokenOf(leftOut) > 0) && (
          <li>
            More records may be malformed, but none of those can match. Winnow doesn't parse most records that can't.
          </li>
        )}
        {readings.some(({ tornBytes }) => tornBytes > 0) && (
          <li>Unfinished writes are not records. A crash left them in the files, or they are still being written.</li>
        )}
        {places.map(({ deleted, reason, detail, problem, ...place }) => {
          const record = recordText(place);
          const name = place.topic === undefined ? record : `${place.topic} ${record}`;
          if (deleted !== undefined) return <li>{`${name} ${counted(deleted, 'offset')} from here on: deleted`}</li>;
          return (
            <li>
              <a href={hrefTo(record, place.topic)}>{name}</a> {problem?.detail ?? detail ?? reason}
            </li>
          );
        })}
        {readings.some(({ broken, places: kept }) => broken > kept.length) && (
          <li>These are the first {places.length}.</li>
        )}
      </ul>
    </details>
  );
}
