// Recurring jobs, with their last and their next run. docs/format.md describes their keys.
import { prefixOf, reader } from './collection-catalog.js';
import { keyText, utf8 } from './collection-format.js';
import { badge, button, card, el, fill, notice, pager, table } from './dom.js';
import { duration, visible } from './format.js';
import { readableRanges, withPrefix, within } from './key-ranges.js';

const JOBS = `${prefixOf({ name: 'harmony.jobs' })}e/`;
const PAGE_JOBS = 25;
const TONES = new Map([['Succeeded', 'good'], ['Failed', 'bad'], ['Cancelled', 'warn'], ['Interrupted', 'warn']]);

// Nodes confirm their jobs every minute.
const DECLARED_FOR_MILLISECONDS = 3 * 60000;

export default async function jobsPage(signal) {
  const read = reader(signal);
  const readable = await readableRanges(signal);
  const list = el('div');
  const pages = pager(async (start = JOBS) => {
    const [range] = within(readable, { ...withPrefix(JOBS), start });
    const { entries = [], more } = range ? await read(range, { limit: PAGE_JOBS }) : {};
    const empty = range ? 'There are no jobs. Applications declare them with AddHarmonyJob.' : 'You may not read jobs.';
    fill(list, table({
      'Name.mono': job => job.name,
      'Schedule.mono.minor': job => job.schedule,
      'Last run (UTC)': job => job.last,
      'Next run (UTC)': job => job.next,
    }, entries.map(jobRow), empty, job => job.error && notice(job.error, 'warn')));
    return more ? `${entries.at(-1).key}\0` : undefined;
  });
  await pages.reload();
  return card(['Jobs', button('Refresh', pages.reload)], list, pages.element);
}

function jobRow({ key, value }) {
  const name = visible(keyText(key.slice(JOBS.length)).replace(/^"|"$/g, ''));
  try {
    const { Declarations, Next, Last } = JSON.parse(utf8(value));
    const { Expression, TimeZone } = Declarations.at(-1).Schedule;
    const seen = Math.max(...Declarations.map(({ Seen }) => Date.parse(Seen)));
    const isDeclared = Date.now() - seen < DECLARED_FOR_MILLISECONDS;
    return {
      name,
      schedule: [visible(Expression), detail(TimeZone), Declarations.length > 1 && badge('Changing', 'warn')],
      last: Last ? lastRun(Last, isDeclared) : 'Never',
      next: isDeclared ? nextRun(Next, Last) : [badge('Not declared', 'warn'), detail(`since ${time(seen)}`)],
      error: Last?.Error && visible(Last.Error),
    };
  } catch {
    return { name, error: 'The job cannot be decoded.' };
  }
}

function lastRun({ Started, Ended, Outcome, Node: node, Number: attempt }, isDeclared) {
  const outcome = Outcome === 'Running' && !isDeclared ? 'Interrupted' : Outcome;
  const took = Ended && duration((Date.parse(Ended) - Date.parse(Started)) / 1000);
  return [
    `${time(Started)} `,
    badge(visible(outcome), TONES.get(outcome)),
    detail([took, `on ${node}`, attempt > 1 && `attempt ${attempt}`].filter(Boolean).join(' · ')),
  ];
}

function nextRun(next, last) {
  if (last?.Due !== next.Due) {
    return time(next.Due);
  }
  return last.Outcome === 'Running' ? 'After this run' : `A retry of ${time(next.Due)}`;
}

const detail = text => el('div.muted', {}, visible(text));

const time = value => new Date(value).toISOString().slice(0, 19).replace('T', ' ');
