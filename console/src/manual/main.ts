// The script of the manual's pages: the search, and buttons that copy commands. The pages also work without it.
// oxlint-disable-next-line import/no-unassigned-import -- Vite collects the styles from here
import './manual.css';
import { type Hit, searchIn, type Section } from './search.ts';

const form = document.querySelector('.search') as HTMLFormElement;
const field = form.querySelector('input') as HTMLInputElement;
const results = form.querySelector('.results') as HTMLElement;
const status = results.querySelector('[role=status]') as HTMLElement;
const list = results.querySelector('ul') as HTMLElement;
/** The URL of /manual, also below the path of a proxy. */
const home = form.action;

function element<K extends keyof HTMLElementTagNameMap>(tag: K, ...children: (Node | string)[]) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function rowOf({ path, page, title, excerpt }: Hit): HTMLElement {
  const link = element(
    'a',
    element('b', title),
    element('small', page),
    element('span', ...excerpt.map((part, n) => (n % 2 === 0 ? part : element('mark', part)))),
  );
  link.href = `${home}/${path}`;
  return element('li', link);
}

let loading: Promise<(query: string) => Hit[]> | undefined;

async function load(): Promise<(query: string) => Hit[]> {
  const response = await fetch(`${home}/search.json`);
  if (!response.ok) throw new Error(`status ${response.status}`);
  return searchIn((await response.json()) as Section[]);
}

async function showResults(): Promise<void> {
  results.hidden = field.value.trim() === '';
  if (loading === undefined) status.textContent = 'Loading…';
  try {
    const search = await (loading ??= load());
    const hits = search(field.value);
    list.replaceChildren(...hits.map(rowOf));
    status.textContent = hits.length === 0 ? 'Nothing was found. Try another word.' : '';
  } catch {
    loading = undefined;
    status.textContent = 'The search could not be loaded from the service. Press Enter to try again.';
  }
}

function moveFocus(step: number): void {
  const stops: HTMLElement[] = [field, ...list.querySelectorAll('a')];
  stops.at((stops.indexOf(document.activeElement as HTMLElement) + step) % stops.length)?.focus();
}

form.hidden = false;
for (const type of ['input', 'focus']) field.addEventListener(type, () => void showResults());
form.addEventListener('submit', (event) => {
  event.preventDefault();
  void showResults().then(() => list.querySelector('a')?.click());
});
form.addEventListener('keydown', (event) => {
  if (event.key === 'Escape') field.focus();
  else if (event.key === 'ArrowDown' || event.key === 'ArrowUp') moveFocus(event.key === 'ArrowDown' ? 1 : -1);
  else return;
  event.preventDefault();
  results.hidden ||= event.key === 'Escape';
});
// A result can lead to the same page, which is not loaded again.
for (const type of ['click', 'focusin']) {
  addEventListener(type, ({ target }) => {
    const place = target as Element;
    results.hidden ||= !form.contains(place) || (type === 'click' && place.closest('a') !== null);
  });
}
addEventListener('keydown', (event) => {
  const isShortcut = event.key === 'k' ? event.metaKey || event.ctrlKey : event.key === '/' && event.target !== field;
  if (!isShortcut) return;
  event.preventDefault();
  field.focus();
  field.select();
});

// Browsers have a clipboard only with HTTPS, and on localhost. Transcripts and help texts are not for pasting.
const COPIED = '.code pre:not([data-language=console], [data-language=text])';
for (const block of isSecureContext ? document.querySelectorAll(COPIED) : []) {
  const button = element('button', 'Copy');
  button.className = 'button';
  button.addEventListener('click', () => {
    navigator.clipboard.writeText(block.textContent).then(
      () => (button.textContent = 'Copied'),
      () => (button.textContent = 'Not copied'),
    );
  });
  button.addEventListener('blur', () => (button.textContent = 'Copy'));
  block.after(button);
}

// Where it has a column of its own, see manual.css.
if (matchMedia('(min-width: 76rem)').matches) document.querySelector('.outline details')?.setAttribute('open', '');
const pages = document.querySelector('.pages') as HTMLElement;
pages.scrollTop = (pages.querySelector<HTMLElement>('[aria-current]')?.offsetTop ?? 0) - pages.clientHeight / 2;
