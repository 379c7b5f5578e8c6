// The header, and the page that the address names.
import { logOut } from './api.js';
import { cluster, memberName, onUpdate, poll } from './cluster.js';
import { badge, fill, notice } from './dom.js';
import { visible } from './format.js';
import { journalPage } from './journal.js';
import { keysPage } from './keys.js';
import { leasesPage } from './leases.js';
import { maintenancePage } from './maintenance.js';
import { overviewPage } from './overview.js';

// A page is a function of an abort signal, which ends its work, and the address's query. It returns its elements.
const PAGES = new Map([
  ['#/', overviewPage],
  ['#/keys', keysPage],
  ['#/leases', leasesPage],
  ['#/journal', journalPage],
  ['#/maintenance', maintenancePage],
]);

const [page, connection, logout, theme] = ['page', 'connection', 'logout', 'theme'].map(id => document.getElementById(id));
let visit = new AbortController();

async function navigate() {
  visit.abort();
  const { signal } = visit = new AbortController();
  const [name, query] = location.hash.split('?');
  const path = PAGES.has(name) ? name : '#/';
  for (const link of document.querySelectorAll('nav a')) {
    link.ariaCurrent = link.hash === path ? 'page' : null;
    if (link.ariaCurrent) {
      document.title = `${link.textContent} · HarmonyDB`;
    }
  }
  let content;
  try {
    content = await PAGES.get(path)(signal, new URLSearchParams(query));
  } catch (error) {
    content = notice(error.message);
  }
  if (!signal.aborted) {
    fill(page, content).focus({ preventScroll: true });
  }
}

onUpdate(() => {
  const { status, error, user } = cluster;
  const [text, tone] = error ? ['Disconnected', 'bad']
    : !status ? ['Connecting', 'plain']
    : !status.leader ? ['No leader', 'warn']
    : [`Connected to ${memberName(status.header.member_id)}`, 'good'];
  if (connection.textContent !== text) {
    fill(connection, badge(text, tone));
  }
  logout.hidden = !user;
  logout.textContent = `Log out ${visible(user ?? '')}`;
});

const { dataset } = document.documentElement;
dataset.theme = localStorage.getItem('theme') ?? '';
theme.addEventListener('click', () => {
  const isDark = dataset.theme ? dataset.theme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches;
  localStorage.setItem('theme', dataset.theme = isDark ? 'light' : 'dark');
});
logout.addEventListener('click', logOut);
addEventListener('hashchange', navigate);
navigate();
poll();
