// Shows the data of /status/events: figures, plots of the last two minutes, and tables. Never inserts text as HTML.

/** Also the width of the plots in page.html. */
const WINDOW_SECONDS = 120;
const STALE_MS = 3_000;
/** Instances that are silent for longer are not in the sums. */
const SILENT_MS = 3_500;

/** In the order of the numbers in `past`. */
const PLOTS = [
  ['saved', 'Saved', 'new contents', 'light-dark(#1a7f4b, #4cc784)'],
  ['duplicate', 'Duplicates', 'rejected, saved before', 'light-dark(#2767b0, #6da9ee)'],
  ['replayed', 'Retries', 'retries that got their item again', 'light-dark(#6b55b5, #a996f2)'],
  ['invalid', 'Invalid', 'rejected, to be corrected', 'light-dark(#9a6200, #e0a63c)'],
  ['failed', 'Failed', 'failed, to be retried', 'light-dark(#b3261e, #ff7a70)'],
  ['waiting', 'Waiting', 'saves without an outcome now', 'light-dark(#4d5b6b, #a3b0bf)'],
];
const NODE_STATES = {
  master: ['master', 'good'],
  'in-sync': ['in sync', 'good'],
  behind: ['catching up', 'bad'],
  absent: ['not connected', 'bad'],
  down: ['down', 'bad'],
  unknown: ['no master', 'bad'],
};

const number = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const find = (id) => document.getElementById(id);

let lastMessageMs = performance.now();

function makePlot([name, title, explanation, colour], column) {
  const figure = find('plot').content.firstElementChild.cloneNode(true);
  const [caption, legend, top] = figure.querySelectorAll('span');
  const [mark, under, curve] = figure.querySelectorAll('path');
  const [value, svg] = figure.querySelectorAll('b, svg');
  figure.className = name;
  figure.style.color = colour;
  caption.textContent = title;
  caption.title = explanation;
  legend.textContent = explanation;
  find('plots').append(figure);
  return ({ past, failover, at }) => {
    const values = past.map((second) => second[column]);
    value.textContent = number.format(values.at(-1));
    const highest = Math.max(...values);
    const scale = niceAbove(highest);
    const firstX = WINDOW_SECONDS - values.length + 1;
    const line = `M${values.map((one, i) => `${firstX + i} ${(40 - (38 * one) / scale).toFixed(2)}`).join('L')}`;
    curve.setAttribute('d', line);
    under.setAttribute('d', `${line}V40H${firstX}Z`);
    const failoverX = failover === null ? -1 : WINDOW_SECONDS - (at - failover.at) / 1_000;
    mark.setAttribute('d', failoverX < 0 ? '' : `M${failoverX} 0V40`);
    top.textContent = `highest ${number.format(highest)}`;
    svg.setAttribute('aria-label', `${title} over two minutes: now ${value.textContent}, ${top.textContent}`);
  };
}

/** 1, 2 or 5 times a power of ten, so that the scale rarely changes. */
function niceAbove(highest) {
  const power = 10 ** Math.floor(Math.log10(Math.max(highest, 1)));
  return [1, 2, 5, 10].map((factor) => factor * power).find((nice) => nice >= highest);
}

function show(snapshot) {
  lastMessageMs = performance.now();
  for (const drawPlot of plots) drawPlot(snapshot);
  showStorage(snapshot);
  showProblems(snapshot);
  showSets(snapshot);
  showSources(snapshot);
  showSubscriptions(snapshot);
  showInstances(snapshot);
  showConnection();
}

function showStorage({ storage, fullInSeconds }) {
  if (storage === null) return;
  const { items, expired, usedBytes, limitBytes } = storage;
  const isLimited = limitBytes !== null;
  const full = element('progress', { value: usedBytes / (limitBytes ?? Infinity), hidden: !isLimited });
  const share = isLimited ? ` of ${bytes(limitBytes)}, ${number.format(full.value * 100)}%` : ', without a limit';
  const unknown = 'unknown: nothing is saved, or too few items';
  const rest = fullInSeconds === null ? unknown : `full in ${duration(fullInSeconds * 1_000)}`;
  describe('storage', {
    items: [
      'Items',
      number.format(items) + (expired === 0 ? '' : `, and ${number.format(expired)} whose content has expired`),
    ],
    memory: ['Memory of Redis', bytes(usedBytes) + share, full],
    lasts: ['At the rate of the last two minutes', isLimited ? rest : 'as long as the machine has memory'],
  });
}

function showProblems({ instances, sources, subscriptions, at }) {
  const quiet = sources.filter(({ lastAt, expectEveryMs }) => at - lastAt > expectEveryMs);
  const texts = [
    ...new Set(instances.flatMap(({ problems }) => problems)),
    ...quiet.map(({ name, lastAt }) => `Source ${name}: nothing was delivered for ${duration(at - lastAt)}.`),
    ...subscriptions.flatMap(({ name, problem }) => (problem === null ? [] : [`Subscription ${name}: ${problem}`])),
  ];
  const items = texts.map((text) => element('li', {}, text));
  replace('problems', items);
}

function showSets({ sets, failover, at }) {
  const [first] = sets;
  if (first === undefined) {
    describe('redis', { master: ['Master', 'the node behind REDIS_URL'] });
    return;
  }
  const { kind, answering, all } = first.voters;
  const answers = `${answering} of ${all} answer`;
  const { from, to, withoutMasterMs = 0 } = failover ?? {};
  const last = `from ${from} to ${to}, without a master for ${number.format(withoutMasterMs / 1_000)}\u00a0s`;
  const isOne = sets.length === 1;
  describe('redis', {
    master: ['Master', isOne ? masterOf(first) : mastersOf(sets)],
    voters: [kind, answering === all ? answers : pill(answers, 'bad')],
    failover: ['Last failover', failover === null ? 'none recorded' : `${ago(at - failover.at)}, ${last}`],
  });
  const rows = sets.flatMap(({ name, nodes }) =>
    nodes.map(({ address, state, lagBytes, isRequired }) => [
      address,
      pill(...NODE_STATES[state]),
      lagBytes === null ? '' : bytes(lagBytes),
      isRequired ? 'yes' : 'no',
      ...(isOne ? [] : [name]),
    ]),
  );
  fill('nodes', ['Node', 'State', '#Lag', 'Saves wait for it', ...(isOne ? [] : ['Shard'])], rows);
}

const masterOf = ({ master, isFailingOver }) =>
  master ?? pill(isFailingOver ? 'no master, failing over' : 'no master', 'bad');

function mastersOf(sets) {
  const without = sets.filter(({ master }) => master === null);
  if (without.length === 0) return `one in each of ${sets.length} shards`;
  return pill(`no master in ${without.length} of ${sets.length} shards`, 'bad');
}

function showSources({ sources }) {
  const rows = sources.map(({ name, saved, duplicate, invalid, failed }) => [name, saved, duplicate, invalid, failed]);
  fill('sources', ['Source', '#Saved', '#Duplicates', '#Refused', '#Failed'], rows);
}

function showSubscriptions({ subscriptions }) {
  const rows = subscriptions.map(({ name, behindSeconds, problem, unread, leased, waiting, parked, missed }) => {
    const behind = duration(behindSeconds * 1_000);
    const lost = [parked, missed].map((count) => (count === 0 ? 0 : pill(number.format(count), 'bad')));
    return [name, problem === null ? behind : pill(behind, 'bad'), unread, leased, waiting, ...lost];
  });
  fill('subscriptions', ['Subscription', '#Behind', '#Unread', '#At workers', '#Waiting', '#Parked', '#Missed'], rows);
}

function showInstances({ instances, reporterId, at }) {
  const taking = instances.filter((instance) => trafficOf(instance)[1] === 'good');
  find('taking-count').textContent = `${taking.length} of ${instances.length} take traffic`;
  find('reporter').textContent = instances.find(({ id }) => id === reporterId)?.name ?? reporterId;
  const rows = instances.map((instance) => {
    const { name, rates, waiting, startedAt, version, silentMs } = instance;
    const others = rates.duplicate + rates.replayed + rates.invalid + rates.failed;
    // The last figures of a silent instance are outdated.
    const counts = silentMs <= SILENT_MS ? [rates.saved, others, waiting] : ['–', '–', '–'];
    return [name, pill(...trafficOf(instance)), ...counts, ago(at - startedAt), version];
  });
  fill('instances', ['Instance', 'Traffic', '#Saved/s', '#Others/s', '#Waiting', 'Since', 'Version'], rows);
}

function trafficOf({ state, silentMs }) {
  if (silentMs > SILENT_MS) return [`silent for ${Math.round(silentMs / 1_000)} s`, 'bad'];
  return state === 'ready' ? ['yes', 'good'] : [`no, ${state}`, 'bad'];
}

function showConnection() {
  const silentMs = performance.now() - lastMessageMs;
  const pillOf = find('connection');
  const isLive = silentMs <= STALE_MS;
  pillOf.className = `pill ${isLive ? 'good' : 'bad'}`;
  const text = isLive ? 'live' : `no data for ${Math.floor(silentMs / 1_000)} s`;
  if (pillOf.textContent !== text) pillOf.textContent = text;
}

const ago = (ms) => `${duration(ms)} ago`;

function duration(ms) {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3_600)} h`;
  const days = Math.round(seconds / 86_400);
  return days < 1_000 ? `${days} days` : `${number.format(Math.round(days / 365))} years`;
}

function bytes(count) {
  if (count < 1_000) return `${count} B`;
  if (count < 1_000_000) return `${number.format(count / 1_000)} kB`;
  return count < 1e9 ? `${number.format(count / 1_000_000)} MB` : `${number.format(count / 1e9)} GB`;
}

/** Replaces the children of an element. Without children, its section is hidden. */
function replace(id, children) {
  find(id).closest('section').hidden = children.length === 0;
  find(id).replaceChildren(...children);
}

/** Fills a table with rows of texts, numbers or elements. `#` begins the title of a column with numbers. */
function fill(id, titles, rows) {
  const cell = (tag, value, column) => {
    const className = titles[column].startsWith('#') ? 'number' : '';
    return element(tag, { className }, typeof value === 'number' ? number.format(value) : value);
  };
  const head = element('tr', {}, ...titles.map((title, i) => cell('th', title.replace('#', ''), i)));
  const body = rows.map((row) => element('tr', {}, ...row.map((value, i) => cell('td', value, i))));
  replace(id, rows.length === 0 ? [] : [element('thead', {}, head), element('tbody', {}, ...body)]);
}

/** Fills a list of terms. The key of each term becomes the id of its description. */
function describe(id, terms) {
  const pairs = Object.entries(terms).map(([key, [term, ...description]]) =>
    element('div', {}, element('dt', {}, term), element('dd', { id: key }, ...description)),
  );
  replace(id, pairs);
}

const pill = (text, kind) => element('span', { className: `pill ${kind}` }, text);

function element(name, properties, ...children) {
  const node = Object.assign(document.createElement(name), properties);
  node.append(...children);
  return node;
}

function connect() {
  const source = new EventSource('/status/events');
  source.addEventListener('message', ({ data }) => show(JSON.parse(data)));
  source.addEventListener('error', () => {
    // The browser reconnects after a broken connection, but not after an error response.
    if (source.readyState === EventSource.CLOSED) setTimeout(connect, 2_000);
  });
}

const plots = PLOTS.map(makePlot);
connect();
setInterval(showConnection, 500);
