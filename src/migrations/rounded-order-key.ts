// The order key of release 0.3.0.
import type { NewItem } from '../model/content.ts';
import { DECIMAL } from '../features/delivery/condition.ts';
import { digestOf } from '../features/delivery/item-filter.ts';
import { jsonAt, selectorIn } from '../features/delivery/item-values.ts';

/**
 * The order key that release 0.3.0 gave to this item, for queues that it has opened. It differs from `orderKeyOf` for
 * fractions and long numbers, which it read as doubles; it is empty where that release found no key.
 */
export function roundedOrderKeyOf(key: string, item: NewItem): string {
  const at = selectorIn(key);
  if (at?.place !== 'body' || item.content.kind !== 'json') return '';
  const [found] = jsonAt(at.path, item);
  if (found?.isString === true) return digestOf(found.scalar ?? '');
  return found !== undefined && DECIMAL.test(found.text) ? digestOf(with17Digits(Number(found.text))) : '';
}

const withoutZeros = (text: string): string => (text.includes('.') ? text.replace(/\.?0*$/, '') : text);

/** The format `%.17g` of C. */
function with17Digits(number: number): string {
  const [digits = '', exponent = '0'] = number.toExponential(16).split('e');
  if (Number(exponent) >= -4 && Number(exponent) < 17) return withoutZeros(number.toFixed(16 - Number(exponent)));
  return `${withoutZeros(digits)}e${exponent.slice(0, 1)}${exponent.slice(1).padStart(2, '0')}`;
}
