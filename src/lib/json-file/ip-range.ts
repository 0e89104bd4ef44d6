// An IP address or a range of them, as files and settings have it.
import { isIP } from 'node:net';
import { readBy } from './json-file.ts';

/** `10.2.0.0/16` or one address. */
export function rangeIn(text: string): readonly [address: string, bits: number] | null {
  const [, address = '', bits] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const most = isIP(address) === 6 ? 128 : 32;
  const prefix = bits === undefined ? most : Number(bits);
  return isIP(address) === 0 || prefix > most ? null : [address, prefix];
}

export const ipRange = readBy(rangeIn, 'an IP address or a range like 10.2.0.0/16');
