/** The small parts that show a state or a figure of a view or group. */
import './groups.css';
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useRef } from 'preact/hooks';
import type { Membership, PartitionStatus, ViewFetching, ViewReader, ViewStatus } from '../../client/client.js';
import { Fold } from '../parts/controls.js';
import { bytesText, counted, countText, reasonsText, UNAVAILABLE } from '../parts/format.js';
import {
  isPrivateView,
  isView,
  lagOf,
  lagText,
  leftOutOf,
  statesOf,
  isTable,
  whyNoMatchLag,
  type GroupOrViewStatus,
} from './standing.js';
import { percent } from '../../core/figure.js';

/** About two minutes of refreshes. */
const LAGS_KEPT = 60;

const NOT_SERVED = 'No Kafka client has read it from this Winnow server.';

export function Badges({ status }: { status: GroupOrViewStatus }): VNode {
  return (
    <span class="row">
      {statesOf(status).map(({ label, tone }) => (
        <span class={`badge ${tone}`}>{label}</span>
      ))}
      {isPrivateView(status) && <span class="badge">private</span>}
      {isTable(status) && <span class="badge">table</span>}
    </span>
  );
}

export function Tiles({ status }: { status: GroupOrViewStatus }): VNode {
  const { listener } = status;
  const lag = lagOf(status);
  const isInKafka = isView(status) || status.offsets_in_kafka === true;
  return (
    <section class="stack" aria-label="Figures">
      <div class="tiles">
        <Tile title={isView(status) ? 'Highest lag' : 'Lag'} figure={lagText(lag)}>
          <LagLine status={status} />
          {lag.missing ?? (lag.isBound ? whyNoMatchLag(isView(status) ? status.groups : []) : lagMeaning(status))}
        </Tile>
        {(isInKafka || listener) && (
          <Tile title="Bytes saved" figure={bytesText(listener?.bytes_avoided ?? 0)}>
            {listener === undefined
              ? NOT_SERVED
              : `${percent(listener.bytes_avoided, listener.bytes_examined)} of ${bytesText(listener.bytes_examined)}. ` +
                `${countText(listener.records_matched)} of ${counted(listener.records_examined, 'record')} delivered` +
                (isTable(status) ? ', deletes included.' : '.')}
          </Tile>
        )}
        {isView(status) && status.fetching && <BrokerTrafficTile view={status} fetching={status.fetching} />}
        <Tile title="Left out" figure={countText(leftOutOf(status))}>
          {reasonsText(status.left_out ?? {}) || "Records that the filter couldn't evaluate"}
        </Tile>
      </div>
      <AboutFigures status={status} isInKafka={isInKafka} />
    </section>
  );
}

function lagMeaning(status: GroupOrViewStatus): string {
  if (isView(status)) return 'All records from the first waiting match on';
  const matches = status.estimated_matches_left;
  return matches === undefined ? 'All records, not only matches' : `Matches among them: about ${countText(matches)}`;
}

function AboutFigures({ status, isInKafka }: { status: GroupOrViewStatus; isInKafka: boolean }): VNode {
  const { examined = 0, unvalidated } = status;
  const fetching = isView(status) ? status.fetching : undefined;
  return (
    <Fold title="About these figures">
      <p>
        All but the lag count since this Winnow server started, and a new filter resets "Left out". A record counts each
        time that a consumer fetches it.
      </p>
      {isInKafka && (
        <p>Some clients, such as kcat, commit only up to their last match, so some records stay uncommitted.</p>
      )}
      {fetching && fetching.mode !== 'off' && (
        <p>
          {fetching.bytes_fetched === undefined
            ? `You may not see the bytes of ${status.topic}.`
            : `Winnow's principal has fetched ${bytesText(fetching.bytes_fetched)} of ${status.topic}.`}
        </p>
      )}
      {unvalidated !== undefined && (
        <p>
          {countText(unvalidated)} of {counted(examined, 'record')} couldn't match, and were rejected unparsed. "Left
          out" lacks the malformed ones among them.
        </p>
      )}
    </Fold>
  );
}

function BrokerTrafficTile({ view, fetching }: { view: ViewStatus; fetching: ViewFetching }): VNode {
  const { mode, bytes_spared: spared } = fetching;
  return (
    <Tile title="Broker traffic saved" figure={bytesText(mode === 'off' ? 0 : spared)}>
      {mode === 'once'
        ? `Winnow fetches ${view.topic} once for all its ${view.private ? 'private ' : ''}views.`
        : `Each consumer fetches ${view.topic} for itself${mode === 'off' ? ', because kafka.fetch_once is off' : ''}.`}
    </Tile>
  );
}

function Tile({ title, figure, children }: { title: string; figure: string; children: ComponentChildren }): VNode {
  return (
    <div role="group" aria-label={title}>
      <h2>{title}</h2>
      <strong>{figure}</strong>
      <div class="muted">{children}</div>
    </div>
  );
}

/** Draws a sparkline of the lags seen since the page opened. A lag that isn't exactly known clears it. */
function LagLine({ status }: { status: GroupOrViewStatus }): VNode {
  const seen = useRef<readonly number[]>([]);
  const lags = useMemo(() => {
    const { count, missing, isBound } = lagOf(status);
    seen.current =
      count === undefined || missing !== undefined || isBound ? [] : [...seen.current, count].slice(-LAGS_KEPT);
    return seen.current;
  }, [status]);
  const top = lags.reduce((most, lag) => Math.max(most, lag), 1);
  const points = lags.map((lag, at) => `${(100 * at) / (lags.length - 1 || 1)},${20 - (20 * lag) / top}`).join(' ');
  return (
    <svg viewBox="0 -1 100 22" preserveAspectRatio="none" aria-hidden="true">
      <polygon points={`0,20 ${points} ${lags.length > 1 ? 100 : 0},20`} />
      <polyline points={points} />
    </svg>
  );
}

export function Members({ of: { members, members_problem, kafka_state } }: { of: Membership }): VNode {
  if (members === undefined) return <p class="muted">{`Members: ${UNAVAILABLE}. ${members_problem?.detail ?? ''}`}</p>;
  if (members.length === 0)
    return (
      <p class="muted" title="A consumer that picks its own partitions is no member.">
        No members
      </p>
    );
  return (
    <details>
      <summary>{counted(members.length, 'member') + (kafka_state === undefined ? '' : ` (${kafka_state})`)}</summary>
      <ul>
        {members.map(({ member_id, partitions }) => (
          <li>
            <code>{member_id}</code>: partitions{' '}
            {partitions === undefined ? UNAVAILABLE : partitions.join(', ') || 'none'}
          </li>
        ))}
      </ul>
    </details>
  );
}

export function OvertakenNote({ of: { overtaken } }: { of: Pick<ViewReader, 'overtaken'> }): VNode | null {
  if (overtaken === undefined) return null;
  return (
    <Fold title="Retention has passed a commit">
      <p>{overtaken.detail}</p>
    </Fold>
  );
}

type Partition = Partial<PartitionStatus>;

interface PartitionsProps {
  readonly of: Pick<Partition, 'problem'> & { partitions: readonly Partition[] };
  /** True if Kafka has the offsets. Kafka commits the next offset to read; Winnow stores the last one processed. */
  readonly isInKafka: boolean;
  readonly lagHeading?: string;
}

export function Partitions({ of, isInKafka, lagHeading = 'Lag' }: PartitionsProps): VNode {
  if (of.partitions.length === 0)
    return <p class="muted">{`Partitions: ${UNAVAILABLE}. ${of.problem?.detail ?? ''}`}</p>;
  const stored = isInKafka ? 'Committed' : 'Done up to';
  return (
    <table class="partitions cards" aria-label="Partitions">
      <thead>
        <tr>
          {['Partition', stored, 'End', lagHeading].map((heading) => (
            <th class="figure">{heading}</th>
          ))}
          <th>Notes</th>
        </tr>
      </thead>
      <tbody>
        {of.partitions.map(({ partition_id, stored_offset, end_offset, lag, problem, stuck, last_fault: fault }) => (
          <tr key={partition_id}>
            <th scope="row" class="figure" data-label="Partition">
              {partition_id}
            </th>
            <td class="figure" data-label={stored}>
              {stored_offset !== undefined
                ? stored_offset + Number(isInKafka)
                : end_offset === undefined
                  ? UNAVAILABLE
                  : 'nothing'}
            </td>
            <td class="figure" data-label="End">
              {end_offset ?? UNAVAILABLE}
            </td>
            <td class="figure" data-label={lagHeading}>
              {countText(lag)}
            </td>
            <td class="muted">
              {fault && `${stuck ? 'Stuck' : 'Last fault'} at ${fault.offset}: ${fault.reason}. `}
              {(problem ?? (lag === undefined ? of.problem : undefined))?.detail}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
