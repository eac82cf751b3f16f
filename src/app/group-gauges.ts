/**
 * Measures all groups and views for a metrics scrape, or when a status request needs match lags (the lag from the first
 * uncommitted match). One such measurement is a "round" (docs/contract/catalog.md §8).
 *
 * Invariants:
 * - A slow or failed catalog or log never fails a scrape.
 * - A scrape gets the figures of the last round only while they can be trusted: not while the catalog is down, after a
 *   round that failed, or when the next is overdue. What was `ok` is then `unmeasured`.
 * - The figures of waiting consumers don't come from a round. They are read from this replica at each scrape.
 */
import type { Catalog, ViewProgress } from '../server/catalog/catalog.js';
import type { StoredView } from '../server/catalog/views/view.js';
import { Refusal } from '../core/error-codes.js';
import { LIST_PAGE_MAX } from '../core/limits/catalog-limits.js';
import {
  MATCH_SEARCH_MS_MIN,
  MATCH_SHOWN_AGE_MS_MAX,
  ROUND_GROWTH,
  ROUND_LATE_MS,
  ROUND_MS_MIN,
  SCRAPE_OVERDUE_MS,
  SCRAPE_PAUSE_FACTOR,
  SCRAPE_WAIT_MS,
  STATUS_LIST_MS,
} from '../core/limits/status-limits.js';
import { viewKey } from '../core/view-key.js';
import { type GaugeSeries, GroupFigures, type KnownView } from '../server/metrics/group-figures.js';
import { KafkaGroupLag } from '../views/status/kafka-group-lag.js';
import type { FilteredTopic } from '../views/status/match-lag.js';
import { STOPPED } from '../server/status/reader-waits.js';
import { RunningGroups } from '../views/status/running-groups.js';
import type { AppOptions, GaugeRounds, KafkaSide } from '../server/http/app-options.js';
import { stackWithoutMessage } from '../server/http/log.js';
import { lagMeasurementOf } from '../server/http/routes/group-log.js';
import {
  byTopicAndGroup,
  type KnownGroups,
  warningsInStatus,
  withResetsToZero,
} from '../views/http/routes/view-status.js';
import { resolvedWithin } from '../connectors/remote/resolved-within.js';

/** A healthy broker lists ACLs in milliseconds. A response that comes later is used by the next round. */
const ACCESS_WAIT_MS = 250;

/** Returns a probe for whether the catalog answers within `SCRAPE_WAIT_MS`. Concurrent scrapes share one query. */
export function createCatalogProbe(catalog: Pick<Catalog, 'position'>): () => Promise<boolean> {
  let open: Promise<boolean> | undefined;
  const ask = async (): Promise<boolean> => {
    const answer = catalog.position().then(
      () => true,
      () => false,
    );
    return (await resolvedWithin(answer, SCRAPE_WAIT_MS)) ?? false;
  };
  return () => (open ??= ask().finally(() => (open = undefined)));
}

export class GroupGauges implements GaugeRounds {
  readonly #options: AppOptions;
  readonly #running: RunningGroups;
  /** Resolves when the latest round has ended or has been waited for long enough. */
  #waited: Promise<void> | undefined;
  /** Like `#waited`, for a status request without recent figures. It also waits for a long search for matches. */
  #searched: Promise<void> | undefined;
  /** When the next round may start. Infinite while a round runs. */
  #dueAtMs = -Infinity;
  /** The figures of the last round that succeeded. */
  #figures = new GroupFigures();
  #matchLags: NonNullable<GaugeSeries['group_match_lag']> = [];
  #measuredAtMs: number | undefined;
  #staleAtMs = -Infinity;
  /** When the round that runs now has taken too long. */
  #lateAtMs = Infinity;
  #lastRoundMs = 0;
  #lastSearchMs = 0;
  /** A round's usual duration. It rises slowly, because a round that waits for a broker is long but uses no CPU. */
  #usualRoundMs = 0;

  constructor(options: AppOptions) {
    this.#options = options;
    this.#running = new RunningGroups(options.clock);
  }

  async refresh(): Promise<void> {
    const { catalog, isCatalogUp, clock, metrics, kafka } = this.#options;
    if (catalog === undefined) return;
    const measure = async (): Promise<void> => {
      if (kafka !== undefined) await resolvedWithin(this.#refreshAccess(kafka), ACCESS_WAIT_MS);
      this.#beginIfDue(catalog);
      await this.#waited;
    };
    const [isUp = true] = await Promise.all([isCatalogUp?.(), measure()]);
    const nowMs = clock.nowMs();
    const isTrusted = isUp && nowMs <= Math.min(this.#staleAtMs, this.#lateAtMs);
    const figures = isTrusted ? this.#figures.copy() : this.#unmeasured();
    this.#addWaits(figures, isTrusted);
    metrics.replaceGauges({
      ...figures.series(),
      group_match_lag: isTrusted ? this.#matchLags : [],
      // Only a replica with the proxy knows of views. And counts that are all 0 would look like good news.
      ...((kafka === undefined || (!isTrusted && kafka.lastTopics() === undefined)) && {
        views: [],
        view_conditions: [],
      }),
      ...(!isTrusted && { group_partitions_omitted: [], ...(!figures.hasGroups && { groups: [] }) }),
      group_status_age_seconds:
        this.#measuredAtMs === undefined ? [] : [[{}, Math.floor((nowMs - this.#measuredAtMs) / 1000)]],
      catalog_up: [[{}, Number(isUp)]],
      catalog_grace_left_seconds: [[{}, kafka?.grace && Math.ceil(kafka.grace.leftMs / 1000)]],
    });
  }

  /** Uses the same rounds and pauses as scrapes do, so any number of status requests adds no load beyond that. */
  async refreshMatchLags(isLaterPage: boolean): Promise<void> {
    const { catalog, clock } = this.#options;
    if (catalog === undefined) return;
    const areRecent = clock.nowMs() - (this.#measuredAtMs ?? -Infinity) < MATCH_SHOWN_AGE_MS_MAX / 2;
    if (areRecent && isLaterPage) return;
    this.#beginIfDue(catalog);
    await (areRecent ? this.#waited : this.#searched);
  }

  async #refreshAccess(kafka: KafkaSide): Promise<void> {
    try {
      await kafka.knownAccess.refresh((await kafka.topics()).views);
    } catch (thrown) {
      this.#logIfFault(thrown);
    }
  }

  #logIfFault(thrown: unknown): void {
    const { runner, log } = this.#options;
    if (!(thrown instanceof Refusal) && !runner().stopped.aborted)
      log.error({ fault: stackWithoutMessage(thrown) }, 'internal fault');
  }

  #beginIfDue(catalog: Catalog): void {
    if (this.#options.clock.nowMs() < this.#dueAtMs) return;
    const released = new Promise<void>((release, fail) => {
      this.#searched = resolvedWithin(this.#round(catalog, release).catch(fail), STATUS_LIST_MS);
    });
    this.#waited = resolvedWithin(released, SCRAPE_WAIT_MS);
  }

  /** Returns figures in which everything is `unmeasured`, including views that so far only the Kafka proxy knows. */
  #unmeasured(): GroupFigures {
    const views = this.#options.kafka?.lastTopics()?.views ?? [];
    return this.#figures.unmeasured(views.flatMap((view) => this.#known(view) ?? []));
  }

  /** Adds this replica's waiting consumers. Those stopped at a bad record count only if no trusted round exists. */
  #addWaits(figures: GroupFigures, isTrusted: boolean): void {
    const waits = this.#options.groupMonitor?.tallies.waits;
    for (const group of waits?.groups() ?? []) {
      for (const { wait, stall } of waits!.of(group)) {
        if (wait.reason !== STOPPED || (!isTrusted && stall !== undefined)) figures.addWait(group, wait, stall);
      }
    }
  }

  /** Returns a view's status from this replica's caches, without any request. Undefined for a deleted view. */
  #known(view: StoredView, revision?: ViewProgress['revision']): KnownView | undefined {
    const { kafka } = this.#options;
    if (view.state === 'deleted' || kafka === undefined) return undefined;
    const running = revision ? { revision } : {};
    return {
      ...view,
      ...running,
      problems: kafka.reconciler.problems.get(view.name) ?? [],
      warnings: warningsInStatus({ ...view, ...running }),
      access: kafka.knownAccess.of(view),
      ...kafka.drift.membersOf(viewKey(view.stream, view.name), view, true),
      fetching: { detail: kafka.proxyState.baseReads.of(view.topic).fallback },
      ...(view.byte_rate !== undefined && kafka.proxyState.byteRates.isThrottled(view.name) && { throttled: true }),
    };
  }

  /** Calls `release` when a scrape has nothing more to wait for. */
  async #round(catalog: Catalog, release: () => void): Promise<void> {
    const { progress } = catalog;
    const { clock, runner, groupMonitor, kafka } = this.#options;
    const { stopped } = runner();
    const startedAtMs = clock.nowMs();
    this.#dueAtMs = Infinity;
    this.#lateAtMs = startedAtMs + 2 * this.#lastRoundMs + ROUND_LATE_MS;
    // Search time beyond the minimum doesn't lengthen the pause after the round. A search grows with the time since the
    // previous one, so a longer pause would make the next search longer still.
    let extraSearchMs = 0;
    try {
      await groupMonitor?.saved();
      const kafkaLag = kafka && new KafkaGroupLag({ kafka, starts: catalog.starts, disconnected: stopped });
      const lags = lagMeasurementOf(this.#options, { disconnected: stopped, groupMsMax: Infinity, kafka: kafkaLag });
      const figures = new GroupFigures();
      const filtered: FilteredTopic[] = [];
      for await (const { group } of progress.groups()) {
        const one = await progress.of(group);
        if (one === undefined) continue;
        const status = await lags.measure(one);
        const running = status.offsets_in_kafka && ((await kafkaLag?.runningOn(status.stream, status.topic)) ?? []);
        const drift = kafka?.drift.membersOf(status, status, true);
        figures.add({ ...status, ...drift }, running && this.#running.absences(status.topic, [status], running));
        if (status.offsets_in_kafka && one.revision !== null && kafka?.matchLag.whyOff() === undefined) {
          const { stream, topic, identity } = status;
          const unread = (await kafkaLag?.unreadOf(stream, topic, [status])) ?? new Map<string, never>();
          filtered.push({
            key: { stream, topic, group: status.group },
            generation: identity.source_generation,
            topic,
            hasFaults: one.faults.size > 0,
            unread,
          });
        }
        if (stopped.aborted) return;
      }
      for await (const [view, ofView, known] of withProgress(catalog, (await kafka?.topics())?.views ?? [])) {
        const shown = this.#known(view, ofView?.revision);
        if (shown === undefined) continue;
        const { stream, name, topic } = view;
        const key = viewKey(stream, name);
        const status = withResetsToZero(await lags.ofView(ofView, view), view, known, kafka!.address());
        const absences = this.#running.absences(name, status.groups, await kafkaLag!.runningOn(stream, name));
        figures.addView(shown, status, absences);
        if (kafka!.matchLag.whyOff(view) === undefined) {
          const unread = await kafkaLag!.unreadOf(stream, topic, status.groups);
          filtered.push({ key, view, generation: '', topic, hasFaults: ofView?.faults.size !== 0, unread });
        }
        if (stopped.aborted) return;
      }
      const searchedAtMs = clock.nowMs();
      // Publish the other figures before the search for matches. Drop stale match lags, so that they don't reappear.
      if (searchedAtMs > this.#staleAtMs) this.#matchLags = [];
      this.#figures = figures;
      if (this.#matchLags.length === 0) this.#measuredAtMs = startedAtMs;
      this.#staleAtMs = searchedAtMs + SCRAPE_OVERDUE_MS;
      if (this.#lastSearchMs >= MATCH_SEARCH_MS_MIN) release();
      this.#matchLags = (await kafka?.matchLag.measure(filtered, stopped)) ?? [];
      this.#lastSearchMs = clock.nowMs() - searchedAtMs;
      extraSearchMs = Math.max(this.#lastSearchMs - MATCH_SEARCH_MS_MIN, 0);
      this.#measuredAtMs = startedAtMs;
      this.#lastRoundMs = clock.nowMs() - startedAtMs;
      this.#usualRoundMs = Math.min(this.#lastRoundMs, Math.max(this.#usualRoundMs * ROUND_GROWTH, ROUND_MS_MIN));
      // The next round should end after the pause plus about the duration of this round.
      this.#staleAtMs = clock.nowMs() + this.#lastRoundMs * (SCRAPE_PAUSE_FACTOR + 1) + SCRAPE_OVERDUE_MS;
    } catch (thrown) {
      this.#staleAtMs = -Infinity;
      this.#logIfFault(thrown);
    } finally {
      this.#lateAtMs = Infinity;
      const countedMs = clock.nowMs() - startedAtMs - extraSearchMs;
      this.#dueAtMs = clock.nowMs() + Math.min(countedMs, this.#usualRoundMs) * SCRAPE_PAUSE_FACTOR;
      release();
    }
  }
}

/** Reads the views' progress one page at a time, because an embedded catalog blocks this thread during a query. */
async function* withProgress(
  { progress, topicNotes }: Catalog,
  views: readonly StoredView[],
): AsyncGenerator<[StoredView, ViewProgress | undefined, KnownGroups]> {
  for (let from = 0; from < views.length; from += LIST_PAGE_MAX) {
    const page = views.slice(from, from + LIST_PAGE_MAX);
    const names = page.map(({ name }) => name);
    const byName = await progress.ofViews(page[0]!.stream, names);
    const known = byTopicAndGroup(await topicNotes.groupsOf(page.map(({ topic_id }) => topic_id)));
    for (const view of page) yield [view, byName.get(view.name), known];
  }
}
