// Writes an amount for `|cents`. Senders agree neither on where its currency is, nor on how many decimals that has.
import type { Item } from '../../model/item.ts';
import { jsonAt } from './item-values.ts';
import { CURRENCY, type Formatted } from './templates/value-formats.ts';

type Decimals = Readonly<Record<string, number>>;
const each = (codes: string, decimals: number): Decimals =>
  Object.fromEntries(codes.split(' ').map((code) => [code, decimals]));

/**
 * ISO 4217, where it is not two, and Telegram's stars. `Intl` knows only how many decimals people write, and would show HUF
 * and IDR a hundred times too high.
 */
const STANDARD = {
  ...each('BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF XTR', 0),
  ...each('BHD IQD JOD KWD LYD OMR TND', 3),
};
/** https://docs.stripe.com/currencies */
const STRIPE: Decimals = { ISK: 2, MGA: 0, UGX: 2 };
/** https://docs.adyen.com/development-resources/currency-codes */
const ADYEN: Decimals = { CLP: 2, CVE: 0, IDR: 0, ISK: 2 };
/** Where each preset with minor units differs from the standard. Other senders count like Stripe. */
const EXCEPTIONS: Readonly<Record<string, Decimals>> = {
  adyen: ADYEN,
  paddle: {},
  square: {},
  stripe: STRIPE,
  telegram: {},
};
const MONEY = /amount|price|total|tax|fee|cost|discount|balance|revenue/i;
/** The fields of a preset in which `20` is twenty euros. In a custom field, the author of the push knows the unit. */
const IN_MAJOR_UNITS: Readonly<Record<string, RegExp>> = {
  calendly: MONEY,
  github: /in_dollars/,
  hubspot: MONEY,
  meta: /item_price/,
  quickbooks: MONEY,
  shopify: MONEY,
  telegram: /star_count/,
  typeform: /payment/,
  woocommerce: MONEY,
  xero: MONEY,
};
const KNOWN_CODES = new Set([...Intl.supportedValuesOf('currency'), ...Object.keys(STANDARD)]);

const DOUBTS = {
  major: 'is left as it came, because this sender does not write amounts in cents',
  unknown: 'is left as it came, because the decimals of its currency are unknown',
  missing: 'gets two decimals, because no currency was found. Name it, as in |cents:EUR or |cents:/POINTER',
  disputed: 'gets the decimals of Stripe, but senders differ for this currency. Compare it with a real payment',
};

type Amount = {
  readonly item: Item;
  /** The preset of its source. */
  readonly sender: string | undefined;
  /** Empty if it is not in the body. */
  readonly path: readonly string[];
  /** See `Format`. */
  readonly currency: string | readonly string[] | undefined;
};

/** `1990` becomes `19.90`. Null unless it is a whole number, and the currency a code. A float can be `1990.0`, but `20.00` is a price. */
export function amountWriter(amount: Amount): (text: string) => Formatted | null {
  const { item, path } = amount;
  // Adyen's payments are also recognised in a source without its preset.
  const sender = path.includes('NotificationRequestItem') ? 'adyen' : (amount.sender ?? '');
  const beside = (field: string): string => textsAt([...path.slice(0, -1), field], item);
  const name = path.at(-1) === 'propertyValue' ? beside('propertyName') : path.join();
  if (IN_MAJOR_UNITS[sender]?.test(name) && !/cents/i.test(name))
    return (text) => (/^-?\d+(?:\.\d+)?$/.test(text.trim()) ? { text, doubt: DOUBTS.major } : null);
  const code = currencyOf(amount);
  if (code !== undefined && !CURRENCY.test(code)) return () => null;
  // Twitch states the decimals, and WhatsApp the divisor.
  const [, zeros] = (sender === 'meta' && /^1(0*)$/.exec(beside('offset'))) || [];
  const stated = zeros === undefined ? beside('decimal_places') : String(zeros.length);
  const { decimals, ...doubt } = /^\d$/.test(stated) ? { decimals: Number(stated) } : decimalsOf(code, sender);
  return (text) => {
    const [, sign, digits] = (text.length <= 100 && /^(-?)0*(\d{1,30})(?:\.0)?$/.exec(text.trim())) || [];
    if (digits === undefined) return null;
    if (decimals === 0) return { text: sign + digits, ...doubt };
    const padded = digits.padStart(decimals + 1, '0');
    return { text: `${sign}${padded.slice(0, -decimals)}.${padded.slice(-decimals)}`, ...doubt };
  };
}

function decimalsOf(code: string | undefined, sender: string): { readonly decimals: number; readonly doubt?: string } {
  if (code === undefined) return { decimals: 2, doubt: DOUBTS.missing };
  if (!KNOWN_CODES.has(code)) return { decimals: 0, doubt: DOUBTS.unknown };
  const own = EXCEPTIONS[sender];
  const isDisputed = own === undefined && (code in STRIPE || code in ADYEN);
  return { decimals: (own ?? STRIPE)[code] ?? STANDARD[code] ?? 2, ...(isDisputed && { doubt: DOUBTS.disputed }) };
}

const inPresentObject = (field: string): string => (field === 'previous_attributes' ? 'object' : field);

/** By default the one that is nearest to the amount. Several different ones, an object, or a missing named one, make no code. */
function currencyOf({ item, path, currency }: Amount): string | undefined {
  if (typeof currency === 'string') return currency.toUpperCase();
  if (currency !== undefined) return textsAt(currency, item);
  // In these two objects of Stripe, amounts are not in the currency around them.
  const option = path.find((field, i) => path[i - 1] === 'currency_options' && CURRENCY.test(field));
  if (option !== undefined) return option.toUpperCase();
  if (path.at(-2) === 'currency_conversion') return textsAt(path.with(path.length - 1, 'source_currency'), item);
  const pointers = path.toReversed().flatMap((field, up) => {
    // Stripe's `presentment_amount` is in `presentment_currency`, and Adyen's `authorisedAmountValue` in `authorisedAmountCurrency`.
    const twin = field.replace(/_amount$/, '_currency').replace(/AmountValue$/, 'AmountCurrency');
    const own = twin === field ? [] : [twin];
    return [...own, 'currency', 'currency_code', 'currencyCode'].map((name) => [...path.slice(0, -1 - up), name]);
  });
  // Stripe lists only the fields that have changed, so the currency of a former amount is in the present object.
  const present = path[1] === 'previous_attributes' ? pointers.map((pointer) => pointer.map(inPresentObject)) : [];
  return [...pointers, ...present]
    .values()
    .map((pointer) => codesAt(pointer, item))
    .find((codes) => codes !== '');
}

/** Only `currency` can park an item without a code in it. Another field with a number, such as 978, must not stop a push. */
function codesAt(path: readonly string[], item: Item): string {
  const codes = textsAt(path, item);
  return path.at(-1) === 'currency' || /[A-Z]{3}/.test(codes) ? codes : '';
}

function textsAt(path: readonly string[], item: Item): string {
  const texts = jsonAt(path, item).flatMap((one) => (one.isContainer ? '{}' : (one.scalar?.toUpperCase() ?? [])));
  return [...new Set(texts)].join();
}
