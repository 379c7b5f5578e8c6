// A line chart of the latest samples.
import { WINDOW } from './cluster.js';
import { el } from './dom.js';

const [WIDTH, HEIGHT, LEFT, TOP, BOTTOM] = [560, 150, 62, 8, 128];

/**
 * @param series Maps each legend to a field of the samples.
 * @param base The axis ends at a round number in this base: 10, or 2 for sizes.
 */
export function chart(title, samples, series, format, base = 10) {
  const fields = Object.entries(series);
  const highest = Math.max(0, ...samples.flatMap(sample => fields.map(([, name]) => sample[name] ?? 0))) || 1;
  const step = base ** Math.floor(Math.log(highest) / Math.log(base));
  const top = step * [1, 2, 4, 6, 8, 10].find(factor => factor * step >= highest);
  const now = samples.at(-1)?.time ?? 0;
  const x = time => WIDTH - (now - time) / WINDOW * (WIDTH - LEFT);
  const y = value => BOTTOM - value / top * (BOTTOM - TOP);

  const grid = [0, top / 2, top].map(value => [
    el('svg:line', { x1: LEFT, x2: WIDTH, y1: y(value), y2: y(value) }),
    el('svg:text', { x: LEFT - 8, y: y(value) + 4, 'text-anchor': 'end' }, value === 0 ? '0' : format(value)),
  ]);
  const curves = fields.map(([, name], i) => el(`svg:g.series-${i}`, {}, runs(samples, name).map(run => {
    const points = run.map(sample => `${x(sample.time)},${y(sample[name])}`).join('L');
    return [
      el('svg:path.area', { d: `M${x(run[0].time)},${BOTTOM}L${points}V${BOTTOM}Z` }),
      el('svg:path.curve', { d: `M${points}h0` }),
    ];
  })));
  const legend = fields.map(([label, name], i) => {
    const value = samples.at(-1)?.[name];
    return el(`span.legend.series-${i}`, {}, `● ${label} ${value === undefined ? '–' : format(value)}`);
  });
  return el('section.card.chart', {},
    el('div.row', {}, el('h2', {}, title), legend),
    el('svg:svg', { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: 'img', 'aria-label': `${title} in the last minute` },
      grid, curves,
      el('svg:text', { x: LEFT, y: HEIGHT - 4 }, '1 min ago'),
      el('svg:text', { x: WIDTH, y: HEIGHT - 4, 'text-anchor': 'end' }, 'now')));
}

// The stretches of samples that have a value, so that a gap stays a gap.
function runs(samples, name) {
  const found = [[]];
  for (const sample of samples) {
    if (sample[name] === undefined) {
      found.push([]);
    } else {
      found.at(-1).push(sample);
    }
  }
  return found.filter(run => run.length > 0);
}
