// Receipts: proof that a worker got an item.
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Delivery } from './deliveries.ts';

/** What a worker proves to have received. */
export type Receipted = Pick<Delivery, 'attempt' | 'attemptNumber' | 'failingSinceMs'>;

/** 128 bits. Ids of items are visible to readers, so without them, a guessed receipt could finish an item. */
const SIGNATURE_LENGTH = 32;
const RECEIPT = /^([A-Za-z0-9.-]{1,140}_\d{1,9}_\d{1,15})_([0-9a-f]{32})$/;

/** The longest receipt that a request can contain. */
export const MAX_RECEIPT_LENGTH = 200;

/** The receipt of a delivery for this subscription. */
export function receiptOf({ attempt, attemptNumber, failingSinceMs }: Receipted, name: string, secret: Buffer): string {
  const text = `${attempt}_${attemptNumber}_${failingSinceMs ?? 0}`;
  return `${text}_${signatureOf(text, name, secret)}`;
}

/** What the receipt proves, or null if it is forged or belongs to another subscription. */
export function readReceipt(receipt: string, name: string, secret: Buffer): Receipted | null {
  const [, text = '', signature = ''] = RECEIPT.exec(receipt) ?? [];
  if (text === '' || !timingSafeEqual(Buffer.from(signature), Buffer.from(signatureOf(text, name, secret))))
    return null;
  const [attempt = '', attemptNumber, failingSinceMs] = text.split('_');
  return { attempt, attemptNumber: Number(attemptNumber), failingSinceMs: Number(failingSinceMs) || null };
}

const signatureOf = (text: string, name: string, secret: Buffer): string =>
  createHmac('sha256', secret).update(`${name}\n${text}`).digest('hex').slice(0, SIGNATURE_LENGTH);
