/** Checks that `view list`, `kafka check`, the console and the metrics say the same of a view's health. */
import { consoleRowOf } from './console-row.js';
import type { Life } from './life.js';

export async function checkHealth(life: Life): Promise<void> {
  const { model, site, view } = life;
  const status = await life.status();
  const row = consoleRowOf(status);
  const listed = (await life.must('view', 'list')).out.split('\n').find((line) => line.startsWith(view)) ?? '';
  const state = listed.split(/ {2,}/)[4] ?? '';
  const { problems, warnings } = JSON.parse((await site.run('kafka', 'check', '--json')).out) as Record<
    string,
    unknown[]
  >;
  const names = (finding: unknown): boolean => JSON.stringify(finding).includes(view);
  // The service shows its last figures while it rests.
  site.skipTime(60_000);
  const metrics = await site.ask('/metrics');
  const gauge = /^winnow_views\{state="(\w+)"\} 1$/m.exec(metrics)?.[1];
  const isAlerted = gauge !== 'ok' || /^winnow_.*open_base.* 1$/m.test(metrics);
  const [isListedOk, hasProblem] = [/\bok\b/.test(state), problems!.some(names)];
  const said = `The list says "${state}", the console "${row.text}", the gauge "${gauge}", and the check ${JSON.stringify(problems!.filter(names))}.`;

  // These hold all of the view's readers up, or let others in.
  const isOpen = model.isBaseOpen && model.definition.private;
  const trouble = model.isPaused ? 'paused' : status.stuck ? 'stuck' : isOpen ? 'open' : undefined;
  const alarms = { list: !isListedOk, console: !row.isOk, check: hasProblem, metric: isAlerted };
  if (trouble !== undefined) {
    for (const [name, isRaised] of Object.entries(alarms))
      if (!isRaised) life.object(`the ${name} calls a view ok that is ${trouble}`, said);
    // An open base counts as `broken`, which goes before the other states.
    if (isAlerted && gauge !== (isOpen ? 'broken' : trouble)) life.object('the metric has another state', said);
  } else if (isAlerted || hasProblem || row.isBad) {
    // Nearly all records may be broken, which no alert on the view's state is about.
    if (!status.mostly_left_out || !hasProblem || isListedOk) life.object('a sound view has a problem', said);
  } else if (isListedOk !== row.isOk) life.object('the list and the console disagree', said);
  else if (!isListedOk && !warnings!.some(names)) life.object('the check lacks a warning of the list', said);
}
