// Members, leader, alarms, the application, the archive and live charts.
import { call } from './api.js';
import { applicationCard } from './application.js';
import { chart } from './chart.js';
import { cluster, memberName, onUpdate } from './cluster.js';
import { databaseLinks } from './databases.js';
import { address, badge, button, card, delay, dialog, el, fill, notice, table, tile, toast } from './dom.js';
import { count, duration, rate, size, visible } from './format.js';
import { countKeys } from './key-folders.js';
import { readableRanges } from './key-ranges.js';

export default function overviewPage(signal) {
  const contents = {};
  countContents(contents, signal);
  const [problems, tiles, members, charts] = [el('div.stack'), el('div.tiles'), el('div'), el('div.pair')];
  const application = el('div', {}, applicationCard(signal));
  const range = el('p');
  const archive = card('Archive', range);
  onUpdate(() => {
    const { status, samples, error } = cluster;
    const archiveProblem = !error && status?.archive_problem && `Archive: ${visible(status.archive_problem)}`;
    const damage = (status?.member_progress ?? [])
      .filter(member => member.damaged && member.ID !== status.header.member_id)
      .map(member => `The store of ${memberName(member.ID)} is damaged. Its console and its log have the next step.`);
    const notices =
      [error, status?.damage, ...damage, ...(status?.errors ?? []).map(describeError), archiveProblem].filter(Boolean);
    if (problems.textContent !== notices.join('')) {
      fill(problems, notices.map(text => notice(text)));
    }
    problems.hidden = notices.length === 0;
    const restorable = error || !status ? '' : describeRange(status);
    if (range.textContent !== restorable) {
      fill(range, restorable);
    }
    application.hidden = Boolean(error) || application.firstChild.hidden;
    archive.hidden = !restorable;
    if (status) {
      // What a node said before it stopped responding is no longer known to be true.
      const current = error ? { header: status.header } : status;
      fill(tiles, error ? unknownHealth() : health(status), amounts(status, contents));
      fill(members, memberTable(current));
      fill(charts,
        chart('Throughput', samples, { requests: 'requests', writes: 'writes' }, rate),
        chart('Latency', samples, { p99: 'requestTail', median: 'requestMedian' }, duration),
        chart('Log flush time', samples, { p99: 'flushTail', median: 'flushMedian' }, duration),
        chart('Store size', samples, { file: 'file', 'in use': 'used' }, size, 2));
    }
  }, signal);
  return [databaseLinks(signal), problems, tiles, application, card('Members', members), archive, charts];
}

const progressOf = (status, member) => status.member_progress?.find(progress => progress.ID === member.ID);

function describeError(text) {
  const [, id, alarm] = /^memberID:(\d+) alarm:(\w+)/.exec(text) ?? [];
  return !alarm ? text
    : alarm === 'NOSPACE' ? `NOSPACE alarm on ${memberName(id)}: compact, defragment, or add disk space.`
    : `${alarm} alarm on ${memberName(id)}: see that member's log.`;
}

// The times are exact, so that a restore accepts them.
function describeRange({ archive_timeline: timeline, archive_from_ms: from, archive_to_ms: to, archive_problem }) {
  const time = milliseconds => new Date(Number(milliseconds)).toISOString();
  return to ? `Restorable from ${time(from)} to ${time(to)}${timeline ? `, in timeline ${timeline}` : ''}.`
    : archive_problem ? 'This node knows of no restorable range.'
    : '';
}

// Counting keys reads them all, so it takes at most a twentieth of the time.
async function countContents(contents, signal) {
  for (let pause = 0; !signal.aborted; await delay(pause, signal)) {
    const started = performance.now();
    contents.keys = await readableRanges(signal).then(ranges => countKeys(ranges, signal)).catch(() => undefined);
    pause = Math.min(60000, Math.max(2000, Math.round(20 * (performance.now() - started))));
    contents.journal = await call('journal/stats', { with_journals: true }, signal).catch(() => undefined);
  }
}

const unknownHealth = () =>
  ['Leader', 'Members up'].map(label => tile(label, 'Unknown', 'This node does not respond', 'bad'));

function health(status) {
  const down = cluster.members.filter(member => progressOf(status, member)?.down).length;
  const total = cluster.members.length;
  const version = `Cluster version ${status.cluster_version ?? 1}`;
  return status.leader ? [
    tile('Leader', memberName(status.leader), `Term ${count(status.raftTerm)}`),
    tile('Members up', `${total - down} of ${total}`, version, down > 0 ? 'warn' : 'plain'),
  ] : [
    tile('Leader', 'None', `Term ${count(status.raftTerm)}`, 'bad'),
    tile('Members', count(total), 'Waiting for a quorum', 'bad'),
  ];
}

const amounts = (status, { keys, journal }) => [
  tile('Keys', keys === undefined ? '–' : count(keys), `Revision ${count(status.header.revision)}`),
  tile('Events', journal ? count(journal.events) : '–', journal && [
    `${count(journal.streams)} persistence ids`,
    journal.journals?.some(Boolean) && el('div', {}, el('a', { href: address('journal') }, 'More in other journals')),
  ]),
  tile('Store', size(status.dbSize), `${size(status.dbSizeInUse)} in use`),
];

function memberTable(status) {
  const known = (member, name, format) => {
    const progress = progressOf(status, member);
    return member.ID === status.leader || !progress || progress[name] < 0 ? '–' : format(progress[name] ?? 0);
  };
  return table({
    Name: member => [
      el('strong', {}, memberName(member.ID)),
      member.ID === status.header.member_id && el('span.muted', {}, ' (this node)'),
    ],
    Role: member => [role(status, member), snapshot(progressOf(status, member)?.snapshot)],
    ...cluster.members.some(member => member.zone) && { 'Zone.minor': member => visible(member.zone ?? '–') },
    ...status.member_progress?.some(member => member.uses_read_leases)
      && { 'Read lease.minor': member => readLease(progressOf(status, member) ?? {}) },
    'Client URL.mono.minor': member => visible((member.clientURLs ?? []).join(', ')),
    'Lag.number.minor': member => known(member, 'lag', count),
    'Last contact.number.minor': member => known(member, 'last_contact_ms', ms => `${duration(ms / 1000)} ago`),
    '.number': member => status.leader && member.ID !== status.leader && !member.isLearner
      && !progressOf(status, member)?.down
      && button('Make leader', () => transferLeadership(member), { 'data-focus': member.ID }),
  }, cluster.members, 'This node has not joined a cluster yet.');
}

function readLease({ uses_read_leases, holds_read_lease, lease_reads = 0, lease_fallbacks = 0 }) {
  const reads = `${count(lease_reads)} local reads, ${count(lease_fallbacks)} fallbacks`;
  return uses_read_leases ? `${holds_read_lease ? 'Held' : 'Not held'}: ${reads}` : 'Off';
}

function role(status, member) {
  return member.ID === status.leader ? badge('Leader', 'accent')
    : progressOf(status, member)?.down ? badge('Down', 'bad')
    : member.isLearner ? badge('Learner', 'warn')
    : status.leader ? badge('Follower', 'good')
    : badge('Unknown');
}

function snapshot(progress) {
  if (!progress) {
    return null;
  }
  const [received, total] = [Number(progress.received_bytes ?? 0), Number(progress.total_bytes ?? 0)];
  const share = total > 0 ? ` of about ${size(Math.max(total, received))}` : '';
  return el('div.muted', {}, `Receiving a snapshot from ${memberName(progress.sender)}: ${size(received)}${share}`);
}

async function transferLeadership(member) {
  const name = memberName(member.ID);
  const transfer = () => call('maintenance/transfer-leadership', { targetID: member.ID, forward: true });
  if (await dialog(`Make ${name} the leader?`, el('p', {}, 'Writes pause during the transfer.'), 'Transfer', transfer)) {
    toast(`${name} is the leader.`);
  }
}
