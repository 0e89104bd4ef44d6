// Draws the Mermaid flowcharts of the manual as SVG. Mermaid itself needs a browser, and styles that our pages forbid.
import dagre from '@dagrejs/dagre';
import { escaped } from './escaped.mjs';

/** `name`, `name[Label]`, or `name[(Label)]` for storage. */
const NODE = /^(\w+)(?:\[\(([^\]]+)\)\]|\[([^\]]+)\])?$/;
/** `-->`, `-- label -->`, `<-- label -->` or `-. label .->`. */
const ARROW = / (<?--(?: .+? --)?>|-\.(?: .+? \.)?->) /;

/** Of the font in manual.css. */
const LETTER_WIDTH = 7;
const LINE_HEIGHT = 16;

function sized(label, padding) {
  const lines = label.match(/\S.{0,17}(?= |$)|\S+/g) ?? [];
  const letters = Math.max(0, ...lines.map(({ length }) => length));
  return { lines, width: letters * LETTER_WIDTH + 2 * padding, height: lines.length * LINE_HEIGHT + 1.5 * padding };
}

function graphOf(lines) {
  const graph = new dagre.graphlib.Graph({ multigraph: true });
  // Always from the top, because a page is narrow.
  graph.setGraph({ rankdir: 'TB', nodesep: 20, ranksep: 36, marginx: 2, marginy: 2 });
  for (const line of lines) {
    const parts = line.trim().split(ARROW);
    let from;
    for (let n = 0; n < parts.length; n += 2) {
      const [, name, storage, label = storage] = NODE.exec(parts[n]) ?? [];
      if (name === undefined) return null;
      if (label !== undefined || !graph.hasNode(name))
        graph.setNode(name, { ...sized(label ?? name, 12), isStorage: storage !== undefined });
      const arrow = parts[n - 1];
      if (from !== undefined)
        graph.setEdge(
          from,
          name,
          { ...sized(/ (.+) /.exec(arrow)?.[1] ?? '', 2), labelpos: 'c', arrow },
          String(graph.edgeCount()),
        );
      from = name;
    }
  }
  return graph;
}

/** How far all arrows go sideways. */
const detoursIn = (graph) =>
  graph
    .edges()
    .flatMap((edge) => graph.edge(edge).points.map(({ x }, n, points) => Math.abs(x - (points[n - 1]?.x ?? x))))
    .reduce((sum, one) => sum + one, 0);

const at = ({ x, y }) => `${Math.round(x)} ${Math.round(y)}`;

/** A curve that begins and ends at the outer points, and passes near the others. */
function pathThrough([first, ...points]) {
  const curves = points.slice(0, -1).map((point, n) => {
    const next = points[n + 1];
    return `Q${at(point)} ${at(n === points.length - 2 ? next : { x: (point.x + next.x) / 2, y: (point.y + next.y) / 2 })}`;
  });
  return `M${at(first)}${curves.join('')}`;
}

function box({ x, y, width, height, lines }, kind) {
  const texts = lines.map(
    (line, n) => `<text y="${(n - (lines.length - 1) / 2) * LINE_HEIGHT}">${escaped(line)}</text>`,
  );
  const frame = `<rect x="${-width / 2}" y="${-height / 2}" width="${width}" height="${height}" rx="7"/>`;
  return lines.length === 0
    ? ''
    : `<g class="${kind}" transform="translate(${at({ x, y })})">${frame}${texts.join('')}</g>`;
}

/** Null for a diagram with any other syntax. */
export function diagramOf(source) {
  const [kind, ...lines] = source.split('\n').filter((line) => line.trim() !== '');
  const graphs = lines.map((_, n) => graphOf([...lines.slice(n), ...lines.slice(0, n)]));
  if (!kind?.startsWith('flowchart ') || graphs.length === 0 || graphs.includes(null)) return null;
  // Whether arrows cross depends on the line that comes first.
  for (const one of graphs) dagre.layout(one);
  const [graph] = graphs.toSorted((a, b) => detoursIn(a) - detoursIn(b));
  const edges = graph.edges().map((edge) => graph.edge(edge));
  const arrows = edges.map(({ points, arrow }) => {
    const start = arrow.startsWith('<') ? ' marker-start="url(#_tip)"' : '';
    return `<path class="${arrow.startsWith('-.') ? 'arrow dotted' : 'arrow'}" d="${pathThrough(points)}"${start} marker-end="url(#_tip)"/>`;
  });
  const nodes = graph.nodes().map((name) => graph.node(name));
  const nameOf = (node) => graph.node(node).lines.join(' ');
  const words = graph
    .edges()
    .map((edge) =>
      [`${nameOf(edge.v)} to ${nameOf(edge.w)}`, graph.edge(edge).lines.join(' ')].filter(Boolean).join(': '),
    );
  const { width, height } = graph.graph();
  return `<svg role="img" aria-label="${escaped(`Diagram. ${words.join('. ')}.`)}" width="${Math.ceil(width)}" viewBox="0 0 ${Math.ceil(width)} ${Math.ceil(height)}">
<marker id="_tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="6" markerHeight="6" orient="auto-start-reverse"><path d="M0 0 8 4 0 8Z"/></marker>
${arrows.join('')}${edges.map((edge) => box(edge, 'label')).join('')}${nodes.map((node) => box(node, node.isStorage ? 'node storage' : 'node')).join('')}</svg>`;
}
