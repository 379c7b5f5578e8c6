// The console as an operator uses it. The tests share one cluster and run in order.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { after, afterEach, before, describe, test } from 'node:test';
import { chromium } from 'playwright-core';
import { Cluster, base64, until } from './cluster.js';

const MARKUP = '<img src=x onerror="document.title=1"><b>bold</b>';

describe('web console', () => {
  const cluster = new Cluster();
  const problems = [];
  let browser;
  let page;
  let node;

  const open = async (hash, through = node) => {
    await page.goto('about:blank');
    await page.goto(`${through.url}/console/#/${hash}`);
  };
  const see = text => page.getByText(text).first().waitFor();
  const press = (name, scope = page) => scope.getByRole('button', { name, exact: true }).click();
  const confirm = name => press(name, page.getByRole('dialog'));
  const row = text => page.getByRole('row').filter({ hasText: text });
  const memberRow = member => row(member.url);
  const picture = name => process.env.SCREENSHOTS && page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });

  before(async () => {
    await cluster.start();
    [node] = cluster.nodes;
    browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--disable-gpu'] });
    page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    page.setDefaultTimeout(30000);
    page.on('pageerror', error => problems.push(error.stack));
    page.on('console', message => /Content Security Policy|Trusted/.test(message.text()) && problems.push(message.text()));
    page.on('request', request => !request.url().includes('http://127.0.0.1:') && problems.push(request.url()));
  });

  afterEach(() => assert.deepEqual(problems.splice(0), []));

  after(async () => {
    await browser?.close();
    await cluster.stop();
  });

  test('the overview shows the members and charts the load', async () => {
    await open('');
    await see('3 of 3');
    await memberRow(await cluster.leader()).getByText('Leader', { exact: true }).waitFor();

    // A picture needs a full minute of samples.
    const end = performance.now() + (process.env.SCREENSHOTS ? 62000 : 0);
    let i = 0;
    do {
      await until(async () => {
        const callers = Array.from({ length: 6 + Math.round(5 * Math.sin(performance.now() / 5000)) });
        await Promise.all(callers.flatMap(() => [node.put(`/load/${i++ % 2000}`, 'v'.repeat(200)), node.get('/load/0')]));
        const charts = await page.locator('.legend').allTextContents();
        return charts.length === 8 && charts.every(legend => / [\d.]*[1-9]/.test(legend));
      });
    } while (performance.now() < end);
    await picture('overview');
  });

  test('keys are listed by prefix, in pages', async () => {
    await Promise.all(Array.from({ length: 30 }, (_, i) => node.put(`/paged/${100 + i}`, 'v')));
    await open('keys');
    await page.getByLabel('Prefix').fill('/paged/');
    await page.keyboard.press('Enter');
    await see('30 in all');
    assert.equal(await row('/paged/').count(), 25);
    await press('Next');
    await see('/paged/129');
    assert.equal(await row('/paged/').count(), 5);
  });

  test('a value is shown as JSON, text and hex, with its history', async () => {
    await node.put('/config/shop', 'first');
    await node.put('/config/shop', '{"id":12345678901234567890,"regions":["eu","us"],"limits":{}}');
    await open('keys?prefix=/config/');
    await page.getByRole('link', { name: '/config/shop' }).click();
    const value = page.getByLabel('Value');
    assert.match(await value.textContent(), /^{\n {2}"id": 12345678901234567890,\n/);
    await picture('keys');
    await press('Hex');
    assert.match(await value.textContent(), /^7b 22 69 64/);
    await press('View version 1');
    assert.equal(await value.textContent(), 'first');
  });

  test('markup in keys and values stays text, also in the live watch', async () => {
    await open('keys?prefix=/markup/');
    await see('Live');
    await node.put(`/markup/${MARKUP}\u202e`, MARKUP);
    await row('Put').getByText(`/markup/${MARKUP}\\u202e`).click();
    assert.equal(await page.getByLabel('Value').textContent(), MARKUP);
    await press('Edit');
    assert.equal(await page.getByRole('textbox').inputValue(), MARKUP);
    assert.equal(await page.locator('main img, main b, dialog img, dialog b').count(), 0);
  });

  test('edits and deletes are compare-and-swap', async () => {
    await open('keys?prefix=/cas');
    await press('New key');
    await page.getByRole('dialog').getByLabel('Value').fill('one');
    await confirm('Create');
    await page.getByRole('link', { name: '/cas' }).first().click();

    await press('Edit');
    await node.put('/cas', 'theirs');
    await page.getByRole('textbox').fill('mine');
    await confirm('Save');
    await see('has changed since you opened it');
    assert.equal(await node.get('/cas'), 'theirs');

    await confirm('Cancel');
    await page.locator('pre', { hasText: 'theirs' }).waitFor();
    await press('Edit');
    await page.getByRole('textbox').fill('mine');
    await confirm('Save');
    await page.locator('pre', { hasText: 'mine' }).waitFor();
    await press('Delete');
    await confirm('Delete');
    await see('This key does not exist');
    assert.equal(await node.get('/cas'), undefined);
  });

  test('a lease is listed with its keys, and revoked', async () => {
    await node.call('lease/grant', { ID: 0xabc, TTL: 600 });
    await node.put('/services/web-1', 'up', { lease: 0xabc });
    await open('leases');
    await row('abc').getByText('/services/web-1').waitFor();
    await picture('leases');
    await press('Revoke');
    await confirm('Revoke');
    await see('There are no leases');
    assert.equal(await node.get('/services/web-1'), undefined);
  });

  test('persistence ids and their events are listed', async () => {
    const envelope = payload => base64(`\x01\x01\0\0\0\x09\0Deposited\0\0\0\0${payload}`);
    const events = Array.from({ length: 22 }, (_, i) =>
      ({ sequence_number: i + 1, timestamp: '639000000000000000', tags: ['account'], data: envelope(`{"n":${i + 1}}`) }));
    for (const stream of ['account-1', MARKUP]) {
      await node.call('journal/write', { stream, append: { events } });
    }
    await open('journal');
    await see(MARKUP);
    await page.getByRole('link', { name: 'account-1' }).click();
    await row('Deposited').first().waitFor();
    await press('Next');
    await press('View event 22');
    assert.equal(await page.getByLabel('Value').textContent(), '{\n  "n": 22\n}');
    assert.equal(await page.locator('main img, main b').count(), 0);
    await picture('journal');
  });

  test('a snapshot is downloaded whole, and the history is compacted', async () => {
    await open('maintenance');
    const [download] = await Promise.all([page.waitForEvent('download'), press('Download snapshot')]);
    const file = await readFile(await download.path());
    assert.deepEqual(createHash('sha256').update(file.subarray(0, -32)).digest(), file.subarray(-32));

    await press('Compact');
    await picture('maintenance');
    await confirm('Compact');
    await see('Compacted to revision');
    await assert.rejects(node.call('kv/range', { key: base64('/cas'), revision: 2 }), /compacted/);
  });

  test('an alarm is shown by member name', async () => {
    const alarm = { memberID: (await node.call('maintenance/status')).header.member_id, alarm: 'NOSPACE' };
    await node.call('maintenance/alarm', { action: 'ACTIVATE', ...alarm });
    await open('');
    await see(`NOSPACE alarm on ${node.name}`);
    await node.call('maintenance/alarm', { action: 'DEACTIVATE', ...alarm });
    await page.getByText('NOSPACE alarm').waitFor({ state: 'detached' });
  });

  test('the keyboard reaches the pages and the dark theme', async () => {
    await open('');
    await see('3 of 3');
    await page.getByRole('link', { name: 'Overview' }).focus();
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await page.getByLabel('Prefix').waitFor();
    await page.keyboard.press('Shift+Tab');
    await page.keyboard.press('Space');
    assert.equal(await page.evaluate(() => getComputedStyle(document.body).backgroundColor), 'rgb(15, 17, 23)');
  });

  test('a follower moves the leader, and shows its death', async () => {
    const old = await cluster.leader();
    const [viewer, target] = cluster.nodes.filter(member => member !== old);
    await open('', viewer);
    await press('Make leader', memberRow(target));
    await confirm('Transfer');
    await see(`${target.name} is the leader`);
    assert.equal(await cluster.leader(), target);

    await target.kill();
    await memberRow(target).getByText('Down').waitFor();
    await see('2 of 3');
    await memberRow(await cluster.leader()).getByText('Leader', { exact: true }).waitFor();
    await picture('member-down');
    node = viewer;
  });

  test('with authentication on, the console logs in and has the user\'s permissions', async () => {
    for (const name of ['root', 'reader']) {
      await node.call('auth/user/add', { name, password: `${name}-secret` });
      await node.call('auth/role/add', { name });
      await node.call('auth/user/grant', { user: name, role: name });
    }
    const perm = { permType: 'READ', key: base64('/config/'), range_end: base64('/config0') };
    await node.call('auth/role/grant', { name: 'reader', perm });
    await node.call('auth/enable');

    await open('keys?prefix=/config/');
    await page.getByLabel('User').fill('reader');
    await page.getByLabel('Password').fill('wrong');
    await confirm('Log in');
    await see('invalid user ID or password');
    await page.getByLabel('Password').fill('reader-secret');
    await confirm('Log in');
    await page.getByRole('link', { name: '/config/shop' }).click();
    await press('Delete');
    await confirm('Delete');
    await see('permission denied');
    await confirm('Cancel');
    await press('Log out reader');
    await page.getByLabel('Password').waitFor();
  });
});
