// Finds what was probably copied along with a URL, or in its place. The messages never quote it, because it can be a secret.

/** What a push replaces in its URL. Other words in braces are sent as they are. */
export const PLACEHOLDER_IN_URL =
  /\{(?:id|source|link|body|(?:createdAt|nowMs)(?:\|[^{}]+)?|(?:body|header|query):[^{}]+)\}/g;

/** For a text in which no placeholder is filled. */
export const UNFILLED = [
  new RegExp(PLACEHOLDER_IN_URL.source),
  'a placeholder is not filled here, and is sent as it is; placeholders work only in push.url, push.headers and push.body',
] as const;

const DOUBTS: readonly (readonly [RegExp, string])[] = [
  [/[\p{Cf}\p{Cc}]/u, 'has an invisible character; type or copy it again'],
  [/\s/, 'has a space in it; remove it, and any text that was copied along'],
  [/^https?:\/\/https?:?\/\//i, 'begins with its protocol twice; remove one'],
  [/\*{4}|•{4}|…|\.{3}/, 'looks masked or shortened; copy all of it'],
  [
    /\{[^{}]+\}|<[^<>/]+>|\$[A-Z]+_[A-Z\d_]+/,
    'has a placeholder that is not replaced; write its value, or one like {id} or {body:/order}',
  ],
  [
    /["'`“”‘’«»>,;.]$|^[^(]*\)$|^[^[]*\]$/,
    'ends with a quote, bracket or punctuation mark; remove it if it was copied along',
  ],
  [/&amp;/, 'has &amp; in it, as in HTML; write & instead'],
  [
    /^https:\/\/(?:dashboard\.stripe\.com|admin\.shopify\.com|app\.slack\.com|api\.slack\.com\/apps|[\w-]+\.slack\.com\/archives|discord\.gg|discord\.com\/(?:channels|invite)|teams\.microsoft\.com)\//,
    'is a page for people, which takes no webhooks; copy the URL of your handler, or the webhook URL of the chat',
  ],
];

/** No URL is longer, and the patterns would take long. */
const MAX_EXAMINED_LENGTH = 4_096;

/** The rest of a sentence about the URL; undefined if it looks right. */
export function doubtAboutUrl(text: string): string | undefined {
  const url = text.trim().replaceAll(PLACEHOLDER_IN_URL, 'x');
  // A host can end with a dot.
  const examined = url.length > MAX_EXAMINED_LENGTH ? '' : url.replace(/^(\w+:\/\/[^/?]+)\.$/, '$1');
  return DOUBTS.find(([pattern]) => pattern.test(examined))?.[1];
}
