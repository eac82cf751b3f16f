/** What `winnow kafka check` found, as `--json` prints it and as text. */
import type { ConditionCode, Severity } from '../../api/view-health.js';
import type { CodeOf, WarningCode } from '../../api/warning-codes.js';
import type { Feature } from '../../views/topics/cluster-features.js';
import { aligned, cut, shown } from '../terminal-text.js';

/** With the names before it, a filter of this length fits a wide terminal. */
const FILTER_CHARACTERS_SHOWN = 80;

export interface ReaderName extends Pick<ReaderDelivery, 'kind' | 'name' | 'topic'> {
  /** Only for a group. */
  readonly stream?: string;
}

interface About {
  readonly view?: string;
  readonly group?: string;
  /** All readers that the finding is about, if its text may name only some. */
  readonly readers?: readonly ReaderName[];
  /** The `keep` list to give to these views. */
  readonly keep?: readonly string[];
}

export interface KafkaFinding extends About {
  readonly code: WarningCode | ConditionCode;
  readonly severity: Severity;
  readonly detail: string;
}

export class KafkaFindings {
  /** The readers whose filter has `cel_version` 1. They get one finding together. */
  readonly ofCelVersion1: ReaderName[] = [];
  readonly #all: KafkaFinding[] = [];
  /** The messages to print. They are sets, so that a message that several findings share is printed once. */
  readonly #texts = { problem: new Set<string>(), warning: new Set<string>(), note: new Set<string>() };

  add(finding: KafkaFinding): void {
    this.#all.push(finding);
    this.#texts[finding.severity].add(finding.detail);
  }

  /** Adds a finding to the JSON list only, because another finding's message already covers it. */
  addToJsonOnly(finding: KafkaFinding): void {
    this.#all.push(finding);
  }

  problem(code: CodeOf<'mistake'> | 'paused', detail: string, about?: About): void {
    this.add({ code, severity: 'problem', ...about, detail });
  }

  warn(code: WarningCode, detail: string, about?: About): void {
    this.add({ code, severity: 'warning', ...about, detail });
  }

  note(code: WarningCode, detail: string, about?: About): void {
    this.add({ code, severity: 'note', ...about, detail });
  }

  members(): Pick<CheckReport, 'notes' | 'problems' | 'warnings' | 'findings'> {
    const { problem, warning, note } = this.#texts;
    const notes = note.size > 0 && { notes: [...note] };
    return { ...notes, problems: [...problem], warnings: [...warning], findings: this.#all };
  }
}

export interface BrokerRoute {
  readonly node_id: number;
  /** What the broker advertises itself, if it could be asked. */
  readonly address: string | undefined;
  /** What the proxy tells clients instead. */
  readonly advertised: string;
}

export interface Delivery {
  readonly receives: 'matches' | 'everything' | 'nothing';
  readonly filter_text?: string;
}

export interface ReaderDelivery extends Delivery {
  readonly kind: 'view' | 'group' | 'client';
  readonly name: string;
  /** Absent if this entry applies to every topic. */
  readonly topic?: string;
  /** The view's name. Set for a view, and for a group that reads the topic through a view. */
  readonly view?: string;
  /** Set if a group that reads a view also has commits on the view's source topic. */
  readonly reads_base?: true;
}

export interface CheckReport {
  readonly bootstrap_servers: string;
  readonly brokers: readonly BrokerRoute[];
  readonly readers: readonly ReaderDelivery[];
  /** What works on the cluster. Absent unless `kafka.broker` is known and answers. */
  readonly features?: readonly Feature[];
  /** Facts that are worth knowing but need no action. Absent if there are none. */
  readonly notes?: readonly string[];
  /** Faults that make consumers fail, wait or bypass the filter. */
  readonly problems: readonly string[];
  /** Things that work, but perhaps not as intended. */
  readonly warnings: readonly string[];
  /** All notes, problems and warnings, with their codes. */
  readonly findings: readonly KafkaFinding[];
}

export function reportLines({
  bootstrap_servers,
  brokers,
  readers,
  features = [],
  notes = [],
  problems,
  warnings,
}: CheckReport): string[] {
  const routes = brokers.map(({ node_id, address, advertised }) =>
    shown(`Broker ${node_id}${address === undefined ? '' : ` (${address})`} is advertised as ${advertised}.`),
  );
  const deliveries = readers.map(({ kind, name, topic = '*', view, receives, filter_text = 'matches' }) => [
    `${kind} ${name}`,
    kind === 'group' ? (view ?? topic) : topic,
    receives === 'matches' ? cut(filter_text, FILTER_CHARACTERS_SHOWN) : receives,
  ]);
  return [
    `bootstrap.servers=${bootstrap_servers}`,
    '',
    ...(routes.length === 0 ? [] : [...routes, '']),
    ...table(
      ['feature', 'works', 'detail'],
      features.map(({ name, works, detail = '' }) => [name, works, detail]),
    ),
    ...table(['reader', 'topic', 'receives'], deliveries),
    ...notes.map((text) => `note: ${shown(text)}`),
    ...warnings.map((text) => `warning: ${shown(text)}`),
    ...problems.map((text) => `problem: ${shown(text)}`),
    ...(problems.length === 0
      ? [warnings.length === 0 ? 'No problem found.' : 'The listener answers, but see the warnings above.']
      : []),
  ];
}

function table(headings: readonly string[], rows: readonly (readonly string[])[]): string[] {
  return rows.length === 0 ? [] : [...aligned([headings, ...rows.map((row) => row.map(shown))], [0, 1, 2]), ''];
}
