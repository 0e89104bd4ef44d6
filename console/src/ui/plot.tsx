// A plot over time, as lines or as stacked bars.
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { clock, number, sum, tickText } from '../format.ts';
import { Link } from './parts.tsx';

export type Curve = {
  readonly label: string;
  /** The name of a colour of the design, such as `good`. */
  readonly colour: string;
  readonly values: readonly number[];
  /** Where its figure in the legend leads. */
  readonly href?: string;
};
type Props = {
  readonly fromMs: number;
  readonly stepMs: number;
  readonly curves: readonly Curve[];
  /** Bars are counts, and their legend shows sums. Lines are rates, and their legend shows the last value. */
  readonly kind: 'bars' | 'lines';
  /** A moment to mark. */
  readonly markMs?: number | undefined;
};

const HEIGHT = 170;
const DARK = matchMedia('(prefers-color-scheme: dark)');
const colourOf = (name: string): string => getComputedStyle(document.body).getPropertyValue(`--${name}`);

export function Plot(props: Props) {
  const { fromMs, stepMs, curves, kind, markMs } = props;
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
  }, [kind, curves.length]);
  useEffect(() => plot.current?.setData(dataOf(props)), [fromMs, stepMs, curves]);

  const shownOf = ({ values }: Curve): number => {
    if (pointed !== null) return values[pointed] ?? 0;
    return kind === 'bars' ? sum(values) : (values.at(-1) ?? 0);
  };
  const highest = curves.map(({ label, values }) => `${label}: at most ${number(Math.max(0, ...values))}`);
  const marked = markMs !== undefined && markMs >= fromMs ? `. Marked: ${clock(markMs, Date.now())}` : '';
  return (
    <figure class="plot">
      <figcaption>
        {curves.map((curve) => (
          <span key={curve.label} data-curve={curve.label}>
            <Link class="count" href={curve.href}>
              <i style={{ background: `var(--${curve.colour})` }} />
              {curve.label} <b>{number(shownOf(curve))}</b>
            </Link>
          </span>
        ))}
        {pointed !== null && <span class="pointed">{clock(fromMs + pointed * stepMs, Date.now())}</span>}
      </figcaption>
      <div ref={box} role="img" aria-label={`${highest.join(', ')}${marked}`} />
    </figure>
  );
}

/** Curves are drawn from the last to the first, so that the bar of each covers the lower part of the next. */
function dataOf({ fromMs, stepMs, curves, kind }: Props): uPlot.AlignedData {
  const times = (curves[0]?.values ?? []).map((_, step) => (fromMs + step * stepMs) / 1_000);
  const heights = curves.map(({ values }, index) => {
    const below = kind === 'bars' ? curves.slice(0, index) : [];
    return values.map((value, step) => value + sum(below.map((curve) => curve.values[step] ?? 0)));
  });
  return [times, ...heights.toReversed()];
}

function optionsFor(props: () => Props, width: number, onPoint: (step: number | null) => void): uPlot.Options {
  const { kind, curves } = props();
  const axis = { stroke: () => colourOf('muted'), font: '11px Inter, system-ui, sans-serif', ticks: { show: false } };
  const series = curves.toReversed().map(({ colour }): uPlot.Series => {
    const paint = (): string => colourOf(colour);
    if (kind === 'lines') return { stroke: paint, width: 1.75, points: { show: false } };
    return { fill: paint, width: 0, points: { show: false }, paths: uPlot.paths.bars!({ size: [0.72, 64] }) };
  });
  return {
    width,
    height: HEIGHT,
    padding: [8, 28, 0, 0],
    legend: { show: false },
    cursor: { y: false, points: { show: false }, drag: { x: false } },
    scales: {
      x: { range: () => secondsShown(props()) },
      y: { range: (_, _min, max) => [0, Math.max(4, max * 1.1)] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        grid: { show: false },
        values: (_, ticks, _axis, _space, step) => ticks.map((tick) => tickText(tick * 1_000, step * 1_000)),
      },
      { ...axis, size: 44, space: 34, grid: { stroke: () => colourOf('line'), width: 1 } },
    ],
    series: [{}, ...series],
    hooks: {
      setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)],
      draw: [(plot) => drawMark(plot, props().markMs)],
    },
  };
}

/** Not from the limits that uPlot passes: on a redraw they have the margin already, and it would grow. */
function secondsShown({ fromMs, stepMs, curves, kind }: Props): uPlot.Range.MinMax {
  const marginMs = kind === 'bars' ? stepMs / 2 : 0;
  const steps = Math.max(1, (curves[0]?.values.length ?? 0) - 1);
  return [(fromMs - marginMs) / 1_000, (fromMs + steps * stepMs + marginMs) / 1_000];
}

function drawMark(plot: uPlot, markMs: number | undefined): void {
  if (markMs === undefined) return;
  const x = plot.valToPos(markMs / 1_000, 'x', true);
  if (x < plot.bbox.left) return;
  plot.ctx.fillStyle = colourOf('muted');
  plot.ctx.fillRect(x, plot.bbox.top, devicePixelRatio, plot.bbox.height);
}
