// The overview's card on the application: what is wrong with its jobs, queues and projections.
import { nodeTime } from './api.js';
import { JOB_QUEUES, only, placesIn, prefixOf, reader, rootOf } from './collection-catalog.js';
import { dueKey, queueItem } from './collection-format.js';
import { address, badge, card, delay, el, fill } from './dom.js';
import { count, duration, visible } from './format.js';
import { JOBS, TOLERANCE, readJob, stateOf as stateOfJob } from './job-state.js';
import { readableRanges, withPrefix, within, without } from './key-ranges.js';
import { loadProjections, stateOf as stateOfProjection } from './projections.js';

const MAX_CHECKED = 200;
const MAX_FINDINGS = 12;
const DETAIL_CHARACTERS = 160;
const TIMEOUT = 30000;
const PATIENCE = 500;

/** The card, which is hidden while there are no jobs, queues or projections. */
export function applicationCard(signal) {
  const content = el('div.findings');
  const element = Object.assign(card('Application', content), { hidden: true });
  let isChecked = false;

  // Counting items reads them all, so it takes at most a twentieth of the time.
  const follow = async () => {
    for (let pause = 0; !signal.aborted; await delay(pause, signal)) {
      const started = performance.now();
      const findings = await inspect(AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT)]))
        .catch(error => [{ state: ['Unknown', 'plain'], detail: error.message }]);
      isChecked = true;
      fill(content, findings.map(findingView));
      element.hidden = findings.length === 0;
      pause = Math.min(60000, Math.max(3000, Math.round(20 * (performance.now() - started))));
    }
  };

  // Without the card, the page would look healthy during a slow first check.
  delay(PATIENCE, signal).then(() => {
    if (!isChecked) {
      fill(content, findingView({ state: ['Checking', 'plain'], detail: 'Jobs, queues and projections' }));
      element.hidden = false;
    }
  });
  follow();
  return element;
}

const findingView = ({ state, title, href, detail }) => [
  badge(...state),
  el('div', {}, title && [el('a', { href, 'data-focus': href }, visible(title)), ' '],
    el('span.muted', {}, visible(String(detail ?? '').slice(0, DETAIL_CHARACTERS)))),
];

async function inspect(signal) {
  const read = reader(signal);
  const readable = await readableRanges(signal);
  const [range] = within(readable, withPrefix(JOBS));
  const { entries = [], more } = range ? await read(range, { limit: MAX_CHECKED }) : {};
  const places = await placesIn(read, without(readable, withPrefix(JOB_QUEUES)), withPrefix(rootOf()), MAX_CHECKED);

  // For each kind, a list of findings for each thing that the user may read.
  const checked = {
    job: await Promise.all(entries.map(async entry => ofJob(await readJob(read, entry)))),
    queue: (await Promise.all(places.map(place => ofQueue(read, place).catch(unlessDenied)))).filter(Boolean),
    projection: (await loadProjections(signal).catch(unlessDenied) ?? []).map(ofProjection),
  };
  const findings = Object.values(checked).flat(2).sort((a, b) => (b.state[1] === 'bad') - (a.state[1] === 'bad'));
  const totals = Object.entries(checked).filter(([, all]) => all.length > 0)
    .map(([noun, all]) => amount(all.length, noun)).join(', ');
  return [
    ...findings.slice(0, MAX_FINDINGS),
    findings.length > MAX_FINDINGS && { state: ['More', 'plain'], detail: `${findings.length} findings in all` },
    findings.length === 0 && totals && { state: ['Healthy', 'good'], detail: totals },
    (more || places.length === MAX_CHECKED)
      && { state: ['Unknown', 'plain'], detail: `Only the first ${MAX_CHECKED} jobs and collections are checked.` },
  ].filter(Boolean);
}

function ofJob(job) {
  const state = job.isDamaged ? ['Unreadable', 'bad'] : stateOfJob(job);
  const detail = job.isDeclared === false ? 'No node declares it.' : job.isRunning ? 'It is running.' : job.last?.Error;
  return state ? [{ state, title: `Job ${job.name}`, href: address('jobs', { name: job.name }), detail }] : [];
}

// Undefined for another kind of collection.
async function ofQueue(read, { name }) {
  const prefix = prefixOf({ name });
  if (!(await read(only(`${prefix}definition`))).entries[0]?.value.includes('"kind":"queue"')) {
    return undefined;
  }
  const due = await read({ start: `${prefix}q/`, end: `${prefix}q/${dueKey(nodeTime())}` }, { limit: 1 });
  const dead = await read(withPrefix(`${prefix}x/`), { count_only: true });
  const waited = due.entries[0] && nodeTime() - Date.parse(queueItem(due.entries[0].value).due);
  const finding = (text, query, detail) =>
    ({ state: [text, 'warn'], title: `Queue ${name}`, href: address('collections', { name, ...query }), detail });
  return [
    dead.count && finding('Dead letters', { dead: '' }, `${amount(dead.count, 'item')} out of attempts`),
    waited > TOLERANCE
      && finding('Backlog', {}, `${amount(due.count, 'item')} due, the oldest for ${duration(waited / 1000)}`),
  ].filter(Boolean);
}

function ofProjection(projection) {
  const { name, version, failure, parked, lag } = projection;
  const finding = (state, detail) =>
    ({ state, title: `Projection ${name} v${version}`, href: address('projections'), detail });
  const [text, tone] = stateOfProjection(projection);
  return [
    (failure || lag * 1000 > TOLERANCE)
      && finding(tone === 'good' ? ['Lagging', 'warn'] : [text, tone], failure?.error ?? `${duration(lag)} behind`),
    parked && finding(['Parked', 'warn'], amount(parked, 'event')),
  ].filter(Boolean);
}

const amount = (number, noun) => `${count(number)} ${noun}${Number(number) === 1 ? '' : 's'}`;

const unlessDenied = error => (error.isDenied ? undefined : Promise.reject(error));
