// Finds the guards of a TypeScript file in its syntax tree.
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import type { Site } from './guard.ts';

const EXITS = new Set(['ThrowStatement', 'ReturnStatement', 'ContinueStatement', 'BreakStatement']);
/** A call whose only effect is to throw. A step that moves a mark to `NO_ID` is one. */
const CHECK = /^(await )?[\w.#]*\b(check(?!Some|Lost|Ranges|point)|require|confirm)\w*\(|\.step\(.*last: NO_ID/;
/** These only tell types or partitions apart, or skip work for an empty list or range. */
const TRIVIAL = [
  /^(?!this\.)[\w.?#[\]]+ [!=]== (null|undefined)$/,
  /^!?\(?\w+ instanceof \w+\)?$/,
  /^[\w.]*partition === state\.partition$/,
  /^(?!this\.)[\w.?#]+\.(length|size) (===|>) 0$/,
  /^!?isEmpty\(\w+\)$/,
];
const BOOLEAN_NAME = /^(is|has|may|must)[A-Z]/;

function operandsOf(node: ESTree.Expression, operator: '&&' | '||'): ESTree.Expression[] {
  if (node.type === 'ParenthesizedExpression') return operandsOf(node.expression, operator);
  const isChain = node.type === 'LogicalExpression' && node.operator === operator;
  return isChain ? [node.left, node.right].flatMap((side) => operandsOf(side, operator)) : [node];
}

const lastTypeIn = (node: ESTree.Statement | undefined): string =>
  node?.type === 'BlockStatement' ? lastTypeIn(node.body.at(-1)) : (node?.type ?? '');

/**
 * Each call that only checks, and each alternative of an `if` that throws, or that ends the work after a look at Redis or the
 * files. In a file that `selects` what is deleted or used, also those of any other `if` that ends the work, each requirement
 * of a filter or of a result, and each part of a value whose name begins with "is", "has", "may" or "must".
 */
export function sitesInTypeScript(file: string, text: string, selects: boolean): Site[] {
  const sites: Site[] = [];
  let inFunction = '';
  let functionEnd = 0;
  const textOf = ({ start, end }: ESTree.Span): string => text.slice(start, end);
  const enter = (node: ESTree.Span, name: ESTree.Span | null): void => {
    if (node.start >= functionEnd && name !== null) [inFunction, functionEnd] = [textOf(name), node.end];
  };
  const add = (nodes: readonly ESTree.Span[], fires: Site['fires']): void => {
    for (const { start, end } of nodes.filter((node) => !TRIVIAL.some((form) => form.test(textOf(node)))))
      sites.push({ inFunction, start, end, fires });
  };
  const addParts = (node: ESTree.Node | null | undefined, atLeast: number): void => {
    const body = node?.type === 'ArrowFunctionExpression' ? node.body : node;
    if (!selects || !body || body.type === 'BlockStatement') return;
    const [all, any] = [operandsOf(body as ESTree.Expression, '&&'), operandsOf(body as ESTree.Expression, '||')];
    if (any.length > 1) add(any, true);
    else if (all.length >= atLeast) add(all, false);
  };
  new Visitor({
    FunctionDeclaration: (node) => enter(node, node.id),
    MethodDefinition: (node) => enter(node, node.key),
    PropertyDefinition: (node) => enter(node, node.key),
    VariableDeclarator(node) {
      enter(node, node.id);
      if (BOOLEAN_NAME.test(textOf(node.id))) addParts(node.init, 2);
    },
    ReturnStatement({ argument }) {
      addParts(argument, argument && /^!?isAfter\(/.test(textOf(argument)) ? 1 : 2);
    },
    IfStatement({ test, consequent }) {
      const type = lastTypeIn(consequent);
      const matters = selects || type === 'ThrowStatement' || textOf(test).includes('await ');
      if (EXITS.has(type) && matters) add(operandsOf(test, '||'), true);
    },
    ExpressionStatement(node) {
      if (CHECK.test(textOf(node))) add([node], 'throws');
    },
    CallExpression({ callee, arguments: [predicate] }) {
      if (/\.(filter|every)$/.test(textOf(callee))) addParts(predicate, 1);
    },
  }).visit(parseSync(file, text).program);
  return sites;
}
