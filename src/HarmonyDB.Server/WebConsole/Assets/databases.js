// Links to the consoles of this node's other databases.
import { call } from './api.js';
import { badge, el, fill } from './dom.js';
import { visible } from './format.js';

const OWN_HOSTS = ['0.0.0.0', '[::]', '127.0.0.1', '[::1]', 'localhost'];

export function databaseLinks(signal) {
  const links = el('nav.row', { hidden: true, 'aria-label': 'Databases' });
  call('node/databases', {}, signal).then(({ databases }) => {
    fill(links, el('span.muted', {}, 'Databases'), databases.map(linkTo));
    links.hidden = databases.length < 2;
  }, () => {});
  return links;
}

function linkTo({ name, urls = [], is_current }) {
  const label = visible(name || '(unnamed)');
  if (is_current || urls.length === 0) {
    return is_current ? badge(label, 'accent') : el('span.muted', {}, `${label} (no client port)`);
  }
  const url = new URL('/console/', urls[0]);
  url.hostname = OWN_HOSTS.includes(url.hostname) ? location.hostname : url.hostname;
  return el('a', { href: url.href }, label);
}
