// What is said about a source: who may send to it, and why it rejects.
import type { ClientState, Rejection, SourceState } from '../../../client/index.ts';
import { capitalised, counted, exactDuration, number } from '../format.ts';

/** What a webhook source and an API client have in common. */
export type SenderState = Omit<ClientState, 'problems' | 'lastHour'> &
  Pick<SourceState, 'lastHour'> &
  Partial<SourceState>;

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
  'signature-format': 'Signature in another format',
  'signature-stale': 'Signature too old',
  'address-not-allowed': 'IP address not allowed',
  'secret-missing': 'No secret yet',
  'not-replicated': 'Not confirmed in time',
  'store-unavailable': 'Redis did not respond',
};

export const senderName = (scheme: string): string => SENDERS[scheme] ?? capitalised(scheme.replaceAll('-', ' '));

export function checkText({ sender, asksFor, checks }: SourceState): string {
  if (asksFor === 'api-key') return 'Needs an API key';
  if (asksFor === 'nothing') return 'Accepts everybody';
  const proofs = [...new Set(checks.map((check) => PROOFS[check] ?? check))].join(' or ');
  return sender ? `${senderName(sender)}, checked by ${proofs}` : `Checks a ${proofs}`;
}

export const rulesOf = ({ schemaMode, rateLimit }: ClientState): string[] => [
  ...(schemaMode ? [schemaMode === 'reject' ? 'Its schema rejects' : 'Its schema only reports'] : []),
  ...(rateLimit ? [`At most ${rateLimit.perSecond} a second per instance`] : []),
];

/** The shorter of its own period and that of the service. Null for an API client. */
export function retentionOf({ retention }: SenderState): { readonly period: string; readonly isOwn: boolean } | null {
  if (retention === undefined) return null;
  const [own, ofService] = [retention.forgetAfterSeconds ?? Infinity, retention.contentSeconds ?? Infinity];
  const seconds = Math.min(own, ofService);
  return { period: seconds === Infinity ? 'forever' : exactDuration(seconds), isOwn: own < ofService };
}

export const reasonText = ({ reason }: Rejection): string =>
  REASONS[reason] ?? capitalised(reason.replaceAll('-', ' '));

export const isQuiet = ({ lastEventAt, expectEverySeconds }: SenderState): boolean =>
  lastEventAt !== null &&
  expectEverySeconds !== null &&
  Date.now() - Date.parse(lastEventAt) > expectEverySeconds * 1_000;

/** Rejected in the last hour, and not known to be saved. */
export const unsavedOf = ({ lastHour, savedLateLastHour = 0 }: SenderState): number =>
  Math.max(0, lastHour.rejected - savedLateLastHour);

export const validText = (valid: number, count: number): string =>
  `${number(valid)} of ${counted(count, 'rejected webhook')} ${valid === 1 ? 'is' : 'are'} valid now`;
