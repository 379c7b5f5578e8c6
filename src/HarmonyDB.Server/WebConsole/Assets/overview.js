// Members, leader, alarms and live charts.
import { call } from './api.js';
import { chart } from './chart.js';
import { cluster, memberName, onUpdate } from './cluster.js';
import { badge, button, card, dialog, el, fill, notice, table, tile, toast } from './dom.js';
import { count, duration, rate, size, visible } from './format.js';

export function overviewPage(signal) {
  const [problems, tiles, members, charts] = [el('div.stack'), el('div.tiles'), el('div'), el('div.pair')];
  onUpdate(() => {
    const { status, samples, error } = cluster;
    const notices = [error, ...(status?.errors ?? []).map(describeError)].filter(Boolean);
    if (problems.textContent !== notices.join('')) {
      fill(problems, notices.map(text => notice(text)));
    }
    problems.hidden = notices.length === 0;
    if (status) {
      fill(tiles, summary(status));
      fill(members, memberTable(status));
      fill(charts,
        chart('Throughput', samples, { requests: 'requests', writes: 'writes' }, rate),
        chart('Latency', samples, { p99: 'requestTail', median: 'requestMedian' }, duration),
        chart('Log flush time', samples, { p99: 'flushTail', median: 'flushMedian' }, duration),
        chart('Store size', samples, { file: 'file', 'in use': 'used' }, size, 2));
    }
  }, signal);
  return [problems, tiles, card('Members', members), charts];
}

const progressOf = (status, member) => status.member_progress?.find(progress => progress.ID === member.ID);

function describeError(text) {
  const [, id, alarm] = /^memberID:(\d+) alarm:(\w+)/.exec(text) ?? [];
  return !alarm ? text
    : alarm === 'NOSPACE' ? `NOSPACE alarm on ${memberName(id)}: compact, defragment, or add disk space.`
    : `${alarm} alarm on ${memberName(id)}: see that member's log.`;
}

function summary(status) {
  const down = cluster.members.filter(member => progressOf(status, member)?.down).length;
  const total = cluster.members.length;
  return [
    tile('Leader', status.leader ? memberName(status.leader) : 'None', `Term ${count(status.raftTerm)}`),
    status.leader
      ? tile('Members up', `${total - down} of ${total}`, `Cluster version ${status.cluster_version ?? 1}`)
      : tile('Members', count(total), 'Waiting for a quorum'),
    tile('Revision', count(status.header.revision), `Log index ${count(status.raftIndex)}`),
    tile('Store', size(status.dbSize), `${size(status.dbSizeInUse)} in use`),
  ];
}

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
    Role: member => role(status, member),
    'Client URL.mono': member => visible((member.clientURLs ?? []).join(', ')),
    'Lag.number': member => known(member, 'lag', count),
    'Last contact.number': member => known(member, 'last_contact_ms', ms => `${duration(ms / 1000)} ago`),
    '.number': member => status.leader && member.ID !== status.leader && !member.isLearner
      && !progressOf(status, member)?.down
      && button('Make leader', () => transferLeadership(member), { 'data-focus': member.ID }),
  }, cluster.members, 'This node has not joined a cluster yet.');
}

function role(status, member) {
  return member.ID === status.leader ? badge('Leader', 'accent')
    : progressOf(status, member)?.down ? badge('Down', 'bad')
    : member.isLearner ? badge('Learner', 'warn')
    : status.leader ? badge('Follower', 'good')
    : badge('Unknown');
}

async function transferLeadership(member) {
  const name = memberName(member.ID);
  const transfer = () => call('maintenance/transfer-leadership', { targetID: member.ID, forward: true });
  if (await dialog(`Make ${name} the leader?`, el('p', {}, 'Writes pause during the transfer.'), 'Transfer', transfer)) {
    toast(`${name} is the leader.`);
  }
}
