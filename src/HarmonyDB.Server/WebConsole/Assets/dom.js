// Builds elements. Strings always become text nodes: the console never parses markup.

/** Creates an element from "tag.class.class", attributes (functions are event listeners) and children. */
export function el(name, attributes = {}, ...children) {
  const [tag, ...classes] = name.split('.');
  const element = tag.startsWith('svg:')
    ? document.createElementNS('http://www.w3.org/2000/svg', tag.slice(4))
    : document.createElement(tag);
  element.classList.add(...classes);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') {
      element.addEventListener(key, value);
    } else if (value !== false && value !== undefined) {
      element.setAttribute(key, value);
    }
  }
  return fill(element, ...children);
}

/** Replaces an element's children, and keeps the keyboard focus on the control with the same data-focus name. */
export function fill(element, ...children) {
  const focused = element.contains(document.activeElement) && document.activeElement.dataset.focus;
  element.replaceChildren(...children.flat(Infinity).filter(child => child || child === 0));
  if (focused) {
    element.querySelector(`[data-focus="${CSS.escape(focused)}"]`)?.focus();
  }
  return element;
}

export const badge = (text, tone = 'plain') => el(`span.badge.${tone}`, {}, text);

export const notice = (text, tone = 'bad') => el(`p.notice.${tone}`, { role: tone === 'bad' && 'alert' }, text);

export const field = (label, input) => el('label', {}, label, input);

export const card = (title, ...content) => el('section.card', {}, el('div.row', {}, heading(title)), content);

const heading = title => [title].flat().map((part, i) => (i === 0 ? el('h2', {}, part) : part));

export const tile = (label, value, detail, tone = 'plain') =>
  el(`div.card.tile.${tone}`, {}, el('span.muted', {}, label), el('strong', {}, value), el('span.muted', {}, detail));

/** The address of a page. Undefined values are left out of its query. */
export function address(page, values = {}) {
  const query = String(new URLSearchParams(Object.entries(values).filter(([, value]) => value !== undefined)));
  return `#/${page}${query && `?${query}`}`;
}

/** A link whose plain click changes the address and runs an action, so the rest of the page stays as it is. */
export function link(text, href, action, attributes = {}) {
  const click = event => {
    if (!event.ctrlKey && !event.metaKey && !event.shiftKey) {
      event.preventDefault();
      history.replaceState(null, '', href);
      attempt(action);
    }
  };
  return el('a', { href, click, ...attributes }, text);
}

/** Scrolls as little as is needed to show an element, or its beginning if it is taller than the window. */
export function reveal(element) {
  const { top, height } = element?.getBoundingClientRect() ?? {};
  const isTall = height > innerHeight;
  if (element && (!isTall || top < 0 || top > innerHeight / 2)) {
    element.scrollIntoView({ block: isTall ? 'start' : 'nearest' });
  }
}

/**
 * A table. Columns map "Heading" or "Heading.class" to a function of the row. The class "minor" hides a column on a
 * narrow screen. What `details(row)` returns, if anything, is shown below the row.
 */
export function table(columns, rows, empty, details) {
  if (rows.length === 0) {
    return el('p.empty', {}, empty);
  }
  const cells = Object.entries(columns).map(([name, content]) => {
    const [title, ...classes] = name.split('.');
    return { title, classes, content };
  });
  const below = content =>
    content && el('tr.details', {}, el('td', { colspan: cells.length }, el('div.stack', {}, content)));
  return el('div.scroll', {}, el('table', {},
    el('thead', {}, el('tr', {}, cells.map(cell =>
      el(['th', ...cell.classes.filter(name => name !== 'mono')].join('.'), { scope: 'col' }, cell.title)))),
    el('tbody', {}, rows.map(row => [
      el('tr', {}, cells.map(cell => el(['td', ...cell.classes].join('.'), {}, cell.content(row)))),
      below(details?.(row)),
    ]))));
}

export function toast(text, tone = 'good') {
  const message = notice(text, tone);
  document.getElementById('toasts').append(message);
  setTimeout(() => message.remove(), tone === 'bad' ? 10000 : 4000);
}

/** Runs an action, and shows its failure as a toast. */
export async function attempt(action) {
  try {
    await action();
  } catch (error) {
    if (error.name !== 'AbortError') {
      toast(error.message, 'bad');
    }
  }
}

export function button(label, action, { style = 'plain', ...attributes } = {}) {
  const click = () => attempt(action);
  return el(`button.${style}`, { type: 'button', 'data-focus': label, ...attributes, click }, label);
}

export function form(name, action, ...content) {
  const submit = event => {
    event.preventDefault();
    attempt(action);
  };
  return el(`form.${name}`, { submit }, content);
}

/** A modal form that stays open, with the error, while its action fails. Resolves to whether the action ran. */
export function dialog(title, content, verb, action) {
  const problem = el('div');
  const confirm = el('button.primary', {}, verb);
  const submit = async () => {
    confirm.disabled = true;
    try {
      await action();
      element.close('done');
    } catch (error) {
      fill(problem, notice(error.message));
      confirm.disabled = false;
    }
  };
  const element = el('dialog', { 'aria-label': title }, form('stack', submit,
    el('h2', {}, title), content, problem, el('div.row', {}, button('Cancel', () => element.close()), confirm)));
  document.body.append(element);
  element.showModal();
  return new Promise(resolve => element.addEventListener('close', () => {
    element.remove();
    resolve(element.returnValue === 'done');
  }));
}

/** Previous and Next for a list that is read from a position. `load(position)` returns the next position, if any. */
export function pager(load) {
  const positions = [undefined];
  const element = el('div.row');
  let next;
  const go = async change => {
    change();
    next = await load(positions.at(-1));
    element.hidden = positions.length === 1 && next === undefined;
    fill(element,
      el('span.muted.grow', {}, `Page ${positions.length}`),
      button('Previous', () => go(() => positions.pop()), { disabled: positions.length === 1 }),
      button('Next', () => go(() => positions.push(next)), { disabled: next === undefined }));
  };
  return { element, reload: () => go(() => {}), restart: () => go(() => positions.splice(1)) };
}

/** Resolves after a delay, or at once when the signal aborts. */
export const delay = (milliseconds, signal) => new Promise(resolve => {
  const end = AbortSignal.any([AbortSignal.timeout(milliseconds), signal].filter(Boolean));
  if (end.aborted) {
    resolve();
  }
  end.addEventListener('abort', resolve);
});
