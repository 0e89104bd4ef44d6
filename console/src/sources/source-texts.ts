// What is said about a source: who may send to it, and what is wrong with it.
import type { Rejection, SourceState } from '../../../client/index.ts';
import { capitalised, counted, duration, number } from '../format.ts';

/** Those that are not spelt like their scheme with a capital. */
const SENDERS: Readonly<Record<string, string>> = {
  docusign: 'DocuSign',
  github: 'GitHub',
  gitlab: 'GitLab',
  hubspot: 'HubSpot',
  'microsoft-graph': 'Microsoft Graph',
  monday: 'monday.com',
  pubsub: 'Google Pub/Sub',
  quickbooks: 'QuickBooks',
  sendgrid: 'SendGrid',
  sns: 'Amazon SNS',
  'standard-webhooks': 'Standard Webhooks',
  woocommerce: 'WooCommerce',
};
const PROOFS: Readonly<Record<string, string>> = {
  hmac: 'signature',
  'public-key': 'signature',
  basic: 'password',
  token: 'token',
  'client-state': 'token',
};
const REASONS: Readonly<Record<string, string>> = {
  'signature-missing': 'No signature',
  'signature-wrong': 'Wrong signature',
  'signature-stale': 'Signature too old',
  'secret-missing': 'No secret yet',
  'not-replicated': 'Not confirmed in time',
  'store-unavailable': 'Redis did not respond',
};
/** A quiet source can reject all its webhooks, and none of them in the last hour. This covers a weekend. */
const LAST_REJECTION_MS = 3 * 86_400_000;

export const senderName = (scheme: string): string => SENDERS[scheme] ?? capitalised(scheme.replaceAll('-', ' '));

export function checkText({ sender, asksFor, checks }: SourceState): string {
  if (asksFor === 'api-key') return 'Needs an API key';
  if (asksFor === 'nothing') return 'Accepts everybody';
  const proofs = [...new Set(checks.map((check) => PROOFS[check] ?? check))].join(' or ');
  return sender ? `${senderName(sender)}, checked by ${proofs}` : `Checks a ${proofs}`;
}

export const reasonText = ({ reason }: Rejection): string =>
  REASONS[reason] ?? capitalised(reason.replaceAll('-', ' '));

export const isQuiet = ({ lastEventAt, expectEverySeconds }: SourceState): boolean =>
  lastEventAt !== null &&
  expectEverySeconds !== null &&
  Date.now() - Date.parse(lastEventAt) > expectEverySeconds * 1_000;

/** Rejected in the last hour, and not known to be saved. During an update, an older instance omits the late ones. */
export const unsavedOf = ({ lastHour, savedLateLastHour }: SourceState): number =>
  Math.max(0, lastHour.rejected - (savedLateLastHour || 0));

/** `brief` is for a link among others. */
export type SourceTrouble = { readonly brief: string; readonly text: string };

export function quietTrouble(name: string, ms: number): SourceTrouble {
  return { brief: `${name} is quiet`, text: `No webhook has come to ${name} for ${duration(ms)}.` };
}

export function troublesOf(source: SourceState): SourceTrouble[] {
  const quiet = isQuiet(source) ? [quietTrouble(source.name, Date.now() - Date.parse(source.lastEventAt ?? ''))] : [];
  return [...keptTroubles(source), ...quiet];
}

export const validText = (valid: number, count: number): string =>
  `${number(valid)} of ${counted(count, 'rejected webhook')} ${valid === 1 ? 'is' : 'are'} valid now`;

/** Valid webhooks wait for a person until they expire. During an update, an older instance omits `kept`. */
function keptTroubles(source: SourceState): SourceTrouble[] {
  const { name, kept, lastEventAt, lastRejection } = source;
  if (kept?.valid) {
    const brief = `${name}: ${validText(kept.valid, kept.count)}`;
    return [{ brief, text: `${brief}. Accept ${kept.valid === 1 ? 'it' : 'them'} before the seven days are over.` }];
  }
  const maySecretBeWrong = kept?.count > 0 && (lastEventAt ?? '') <= (lastRejection?.at ?? '');
  const hint = maySecretBeWrong ? ` Correct the secret to get up to ${counted(kept.count, 'webhook')} back.` : '';
  return rejectionTroubles(source).map(({ brief, text }) => ({ brief, text: text + hint }));
}

function rejectionTroubles(source: SourceState): SourceTrouble[] {
  const { name, lastEventAt, lastHour, lastRejection, savedLateLastHour } = source;
  const why = lastRejection === null ? '' : ` The last reason: ${reasonText(lastRejection)}.`;
  if (unsavedOf(source) > 0) {
    const start = `${name} has rejected ${counted(lastHour.rejected, 'request')}`;
    const brief = savedLateLastHour > 0 ? `${start}, ${number(savedLateLastHour)} saved later` : start;
    const late = savedLateLastHour > 0 ? `, and saved at least ${number(savedLateLastHour)} of them later` : '';
    return [{ brief, text: `${start} in the last hour${late}.${why}` }];
  }
  if (lastRejection === null || lastHour.rejected > 0) return [];
  const ageMs = Date.now() - Date.parse(lastRejection.at);
  if (ageMs > LAST_REJECTION_MS || (lastEventAt !== null && lastEventAt > lastRejection.at)) return [];
  const brief = `${name} rejected its last request`;
  return [{ brief, text: `${brief} ${duration(ageMs)} ago, and has accepted none since.${why}` }];
}
