// Shows the progress of an import: a bar on a terminal, a line every few seconds elsewhere.
import type { ImportState } from './import-state.ts';
import { changesIn } from './import-versions.ts';

const REDRAW_MS = 200;
const LINE_MS = 5_000;
/** The rate is calculated over this many redraws, which take about five seconds. */
const RATE_SAMPLES = 25;
const MAX_BAR_WIDTH = 20;
/** The shortest useful bar. */
const MIN_BAR_WIDTH = 5;

/** The share of the file that was read; null for standard input. */
export type FilePosition = { bytes: number; readonly sizeBytes: number | null };
type Sample = { readonly atMs: number; readonly lines: number; readonly bytes: number };
type Stream = { readonly isTTY?: boolean; readonly columns?: number; write(text: string): unknown };

export class ImportProgress implements Disposable {
  readonly #state: ImportState;
  readonly #position: FilePosition;
  readonly #stream: Stream;
  readonly #isQuiet: boolean;
  readonly #timer: NodeJS.Timeout | undefined;
  #samples: Sample[] = [];

  constructor(state: ImportState, position: FilePosition, stream: Stream, isQuiet: boolean) {
    this.#state = state;
    this.#position = position;
    this.#stream = stream;
    this.#isQuiet = isQuiet;
    this.#sample();
    if (!isQuiet) this.#timer = setInterval(() => this.#draw(), stream.isTTY === true ? REDRAW_MS : LINE_MS);
  }

  /** Prints a message above the bar. */
  note(text: string): void {
    if (!this.#isQuiet) this.#stream.write(`${this.#stream.isTTY === true ? '\r\x1b[2K' : ''}${text}\n`);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    if (this.#stream.isTTY === true && !this.#isQuiet) this.#stream.write('\r\x1b[2K');
  }

  #sample(): void {
    const sample = { atMs: performance.now(), lines: this.#state.lines, bytes: this.#position.bytes };
    this.#samples = [...this.#samples, sample].slice(-RATE_SAMPLES);
  }

  #draw(): void {
    this.#sample();
    if (this.#stream.isTTY !== true)
      return void this.#stream.write(`${progressLine(this.#state, this.#position, this.#samples)}\n`);
    // A line that is longer than the terminal would scroll with each redraw.
    const width = (this.#stream.columns ?? 80) - 1;
    this.#stream.write(`\r\x1b[2K${progressLine(this.#state, this.#position, this.#samples, width).slice(0, width)}`);
  }
}

/**
 * Formats a state, with the rate between the first and the last sample. On a narrow terminal, the bar shrinks first.
 */
export function progressLine(
  { counts }: Pick<ImportState, 'counts'>,
  { bytes, sizeBytes }: FilePosition,
  samples: readonly Sample[],
  width = Infinity,
): string {
  const first = samples[0];
  const last = samples.at(-1);
  const seconds = first === undefined || last === undefined ? 0 : (last.atMs - first.atMs) / 1_000;
  const perSecond = (of: (sample: Sample) => number): number =>
    first === undefined || last === undefined || seconds === 0 ? 0 : (of(last) - of(first)) / seconds;
  const parts = [`${grouped(perSecond(({ lines }) => lines))}/s`, countsText(counts)];
  if (sizeBytes === null) return [size(bytes), ...parts].join('  ');
  const share = sizeBytes === 0 ? 1 : bytes / sizeBytes;
  const bytesPerSecond = perSecond((sample) => sample.bytes);
  const left = bytesPerSecond === 0 ? 'stalled' : `${duration((sizeBytes - bytes) / bytesPerSecond)} left`;
  const text = [`${Math.floor(share * 100)}% of ${size(sizeBytes)}`, left, ...parts].join('  ');
  const barWidth = Math.min(MAX_BAR_WIDTH, width - text.length - '[] '.length);
  if (barWidth < MIN_BAR_WIDTH) return text;
  return `[${'#'.repeat(Math.floor(share * barWidth)).padEnd(barWidth, '-')}] ${text}`;
}

/** Shows `replayed` only after an interrupted import. */
export function countsText(counts: ImportState['counts']): string {
  const { saved, replayed, duplicates, differing, uncompared, warned, failed } = counts;
  const rare = (name: string, count = 0): string => (count === 0 ? '' : `  ${name} ${grouped(count)}`);
  const doubts = rare('differing', differing) + rare('uncompared', uncompared) + rare('warned', warned);
  const changes = changesIn(counts);
  const kept =
    changes === null
      ? `saved ${grouped(saved)}${rare('replayed', replayed)}  duplicates ${grouped(duplicates)}`
      : `new ${grouped(changes.new)}  changed ${grouped(changes.changed)}  unchanged ${grouped(duplicates)}`;
  return `${kept}${rare('outdated', changes?.outdated)}${doubts}  failed ${grouped(failed)}`;
}

/** The first call of `toLocaleString` takes as long as the import of a small file. */
const grouped = (value: number): string => String(Math.round(value)).replaceAll(/\B(?=(?:\d{3})+$)/g, ',');

function size(bytes: number): string {
  const unit = ['B', 'kB', 'MB', 'GB', 'TB'];
  const power = Math.min(unit.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${(bytes / 1_000 ** power).toFixed(power === 0 ? 0 : 1)} ${unit[power]}`;
}

function duration(seconds: number): string {
  const whole = Math.ceil(seconds);
  const parts = [Math.floor(whole / 3_600), Math.floor(whole / 60) % 60, whole % 60];
  const [hours = 0, ...rest] = parts;
  const shown = hours === 0 ? rest : parts;
  return shown.map((part, n) => (n === 0 ? `${part}` : `${part}`.padStart(2, '0'))).join(':');
}
