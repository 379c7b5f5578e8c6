// Leases, with their remaining time and their keys.
import { call } from './api.js';
import { address, button, card, dialog, el, fill, pager, table, toast } from './dom.js';
import { count, duration, hexId, line } from './format.js';

const PAGE_LEASES = 25;
const SHOWN_KEYS = 3;

export default async function leasesPage(signal) {
  const [total, list] = [el('span.muted'), el('div')];
  const pages = pager(async (start = 0) => {
    const { leases = [] } = await call('lease/leases', {}, signal);
    const page = await Promise.all(leases.slice(start, start + PAGE_LEASES)
      .map(({ ID }) => call('lease/timetolive', { ID, keys: true }, signal)));
    fill(total, `${count(leases.length)} in all`);
    fill(list, table({
      'ID.mono.id': lease => hexId(lease.ID),
      'Granted.number.minor': lease => duration(Number(lease.grantedTTL)),
      'Remaining.number': lease => duration(Number(lease.TTL ?? 0)),
      'Keys.mono': ({ keys = [] }) => [
        keys.slice(0, SHOWN_KEYS).map(key =>
          el('div', {}, el('a', { href: address('keys', { key }) }, line(key)))),
        keys.length > SHOWN_KEYS && el('span.muted', {}, `and ${count(keys.length - SHOWN_KEYS)} more`),
      ],
      '.number': lease => button('Revoke', () => revoke(lease), { style: 'danger', 'data-focus': lease.ID }),
    }, page.filter(lease => lease.TTL !== '-1'), 'There are no leases.'));
    return start + PAGE_LEASES < leases.length ? start + PAGE_LEASES : undefined;
  });
  const revoke = async ({ ID, keys = [] }) => {
    const warning = el('p', {}, `This deletes the keys attached to it: ${count(keys.length)}.`);
    if (await dialog(`Revoke lease ${hexId(ID)}?`, warning, 'Revoke', () => call('lease/revoke', { ID }))) {
      toast('Lease revoked.');
      await pages.reload();
    }
  };
  await pages.reload();
  return card(['Leases', total, button('Refresh', pages.reload)], list, pages.element);
}
