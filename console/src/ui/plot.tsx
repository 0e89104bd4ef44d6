// A plot over time, as lines or as stacked bars.
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { responseTimeText } from '../../../src/features/status/attempt-texts.ts';
import { clock, minuteText, number, sum, tickText } from '../format.ts';
import { Link } from './parts.tsx';

export type Curve = {
  readonly label: string;
  /** The name of a colour of the design, such as `good`. */
  readonly colour: string;
  /** Null where nothing was measured. */
  readonly values: readonly (number | null)[];
  /** Two stacks of bars can stand side by side in each step. */
  readonly side?: 'left' | 'right';
  /** Where its figure in the legend leads. */
  readonly href?: string;
};
type Props = {
  readonly fromMs: number;
  readonly stepMs: number;
  readonly curves: readonly Curve[];
  /** Bars are counts, and their legend shows sums. Lines are rates, and times are ms. Their legend shows the last value. */
  readonly kind: 'bars' | 'lines' | 'times';
  /** A value to draw as a dashed line, if the curves come near it. */
  readonly limit?: { readonly label: string; readonly value: number; readonly href?: string } | undefined;
  /** A moment to mark. */
  readonly markMs?: number | undefined;
};

const HEIGHT = 170;
/** A higher limit would flatten the curves. */
const LIMIT_SHOWN_UP_TO = 5;
const DARK = matchMedia('(prefers-color-scheme: dark)');
const colourOf = (name: string): string => getComputedStyle(document.body).getPropertyValue(`--${name}`);

export function Plot(props: Props) {
  const { fromMs, stepMs, curves, kind, markMs, limit } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const latest = useRef(props);
  latest.current = props;
  const [pointed, setPointed] = useState<number | null>(null);

  useEffect(() => {
    const element = box.current!;
    const made = new uPlot(
      optionsFor(() => latest.current, element.clientWidth, setPointed),
      dataOf(props),
      element,
    );
    plot.current = made;
    const sizes = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    sizes.observe(element);
    const redraw = (): void => made.redraw();
    DARK.addEventListener('change', redraw);
    return () => {
      DARK.removeEventListener('change', redraw);
      sizes.disconnect();
      made.destroy();
    };
  }, [kind, curves.map(({ colour }) => colour).join()]);
  useEffect(() => plot.current?.setData(dataOf(props)), [fromMs, stepMs, curves, limit?.value]);

  const textOf = (value: number | null = null): string =>
    kind !== 'times' ? number(value ?? 0) : value === null ? '–' : responseTimeText(value);
  const shownOf = (curve: Curve): string => {
    if (pointed !== null) return textOf(curve.values[pointed]);
    return textOf(kind === 'bars' ? sum(measuredIn(curve)) : measuredIn(curve).at(-1));
  };
  const highest = curves.map((curve) => `${curve.label}: at most ${textOf(Math.max(0, ...measuredIn(curve)))}`);
  const timeText = stepMs < 60_000 ? clock : minuteText;
  const marked = markMs !== undefined && markMs >= fromMs ? `. Marked: ${clock(markMs, Date.now())}` : '';
  return (
    <figure class="plot">
      <figcaption>
        {curves.map((curve) => (
          <span key={curve.label} data-curve={curve.label}>
            <Link class="count" href={curve.href}>
              <i style={{ background: `var(--${curve.colour})` }} />
              {curve.label} <b>{shownOf(curve)}</b>
            </Link>
          </span>
        ))}
        {limit && (
          <span>
            <Link class="count" href={limit.href}>
              {limitIn(props) !== undefined && <i class="dashed" />}
              {limit.label} <b>{textOf(limit.value)}</b>
            </Link>
          </span>
        )}
        {pointed !== null && <span class="pointed">{timeText(fromMs + pointed * stepMs, Date.now())}</span>}
      </figcaption>
      <div ref={box} role="img" aria-label={`${highest.join(', ')}${marked}`} />
    </figure>
  );
}

const measuredIn = ({ values }: Curve): number[] => values.filter((value) => value !== null);

function limitIn({ limit, curves }: Props): number | undefined {
  const highest = Math.max(0, ...curves.flatMap(measuredIn));
  return limit !== undefined && limit.value <= LIMIT_SHOWN_UP_TO * highest ? limit.value : undefined;
}

/** Curves are drawn from the last to the first, so that the bar of each covers the lower part of the next. */
function dataOf({ fromMs, stepMs, curves, kind }: Props): uPlot.AlignedData {
  const times = (curves[0]?.values ?? []).map((_, step) => (fromMs + step * stepMs) / 1_000);
  const heights = curves.map(({ values, side }, index) => {
    const below = kind === 'bars' ? curves.slice(0, index).filter((curve) => curve.side === side) : [];
    return values.map((value, step) =>
      value === null ? null : value + sum(below.map((curve) => curve.values[step] ?? 0)),
    );
  });
  return [times, ...heights.toReversed()];
}

function optionsFor(props: () => Props, width: number, onPoint: (step: number | null) => void): uPlot.Options {
  const { kind, curves } = props();
  const axis = { stroke: () => colourOf('muted'), font: '11px Inter, system-ui, sans-serif', ticks: { show: false } };
  const series = curves.toReversed().map(({ colour, side }): uPlot.Series => {
    const paint = (): string => colourOf(colour);
    // The dots show where something was measured, and a single value has no line.
    if (kind === 'times')
      return { stroke: paint, width: 1.75, spanGaps: true, points: { show: true, size: 4, fill: paint } };
    if (kind === 'lines') return { stroke: paint, width: 1.75, points: { show: false } };
    const bars: uPlot.Series.BarsPathBuilderOpts =
      side === undefined ? { size: [0.72, 64] } : { size: [0.38, 32], align: side === 'left' ? -1 : 1 };
    return { fill: paint, width: 0, points: { show: false }, paths: uPlot.paths.bars!(bars) };
  });
  return {
    width,
    height: HEIGHT,
    padding: [8, 28, 0, 0],
    legend: { show: false },
    cursor: { y: false, points: { show: false }, drag: { x: false } },
    scales: {
      x: { range: () => secondsShown(props()) },
      y: { range: (_, _min, max) => [0, Math.max(4, max * 1.1, (limitIn(props()) ?? 0) * 1.1)] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        grid: { show: false },
        values: (_, ticks, _axis, _space, step) => ticks.map((tick) => tickText(tick * 1_000, step * 1_000)),
      },
      {
        ...axis,
        size: kind === 'times' ? 56 : 44,
        space: 34,
        grid: { stroke: () => colourOf('line'), width: 1 },
        ...(kind === 'times' && { values: (_, ticks) => ticks.map((ms) => (ms === 0 ? '0' : responseTimeText(ms))) }),
      },
    ],
    series: [{}, ...series],
    hooks: {
      setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)],
      draw: [(plot) => drawMark(plot, props().markMs), (plot) => drawLimit(plot, limitIn(props()))],
    },
  };
}

/** Not from the limits that uPlot passes: on a redraw they have the margin already, and it would grow. */
function secondsShown({ fromMs, stepMs, curves, kind }: Props): uPlot.Range.MinMax {
  const marginMs = kind === 'lines' ? 0 : stepMs / 2;
  const steps = Math.max(1, (curves[0]?.values.length ?? 0) - 1);
  return [(fromMs - marginMs) / 1_000, (fromMs + steps * stepMs + marginMs) / 1_000];
}

function drawLimit(plot: uPlot, limit: number | undefined): void {
  if (limit === undefined) return;
  const { left, width } = plot.bbox;
  const [y, dash] = [plot.valToPos(limit, 'y', true), 5 * devicePixelRatio];
  plot.ctx.fillStyle = colourOf('plot-bad');
  for (let x = left; x + dash <= left + width; x += 2 * dash) plot.ctx.fillRect(x, y, dash, 1.5 * devicePixelRatio);
}

function drawMark(plot: uPlot, markMs: number | undefined): void {
  if (markMs === undefined) return;
  const x = plot.valToPos(markMs / 1_000, 'x', true);
  if (x < plot.bbox.left) return;
  plot.ctx.fillStyle = colourOf('muted');
  plot.ctx.fillRect(x, plot.bbox.top, devicePixelRatio, plot.bbox.height);
}
