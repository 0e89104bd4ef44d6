// The habits of well-known senders that an entry of the sources file cannot express. Their entries are in senders.json.
import type { JsonValue } from '../../model/body/json-value.ts';
import type { FieldSelector } from '../../model/field-selector.ts';
import type { KeyPart } from './dedup-key.ts';
import { templateOf } from './signing/template.ts';
import { hmacIn, type Signature, type AuthScheme } from './signing/auth-scheme.ts';
import { headerOf, type Webhook } from './webhook.ts';

export type Sender = {
  /** Added to the signature of its entry. */
  readonly signature?: Partial<Signature>;
  /** Further ways in which it proves who it is. `first` is that of its entry. */
  readonly otherWays?: (first: Signature) => readonly AuthScheme[];
  /** How many secrets the file can have; by default two. */
  readonly maxSecrets?: number;
  /** The list of its events. Unlike with `items`, the content of each is the whole body without the other events. */
  readonly events?: readonly string[];
  /** Whether a webhook only reports that something changed. Such webhooks can be equal, so each counts as new. */
  readonly isNotice?: (tree: JsonValue, webhook: Pick<Webhook, 'headers'>) => boolean;
  /** For webhooks that lack the usual key. */
  readonly spareKey?: readonly KeyPart[];
  /** The key of releases up to 0.3.0, if it was another one. Null if they compared the content. */
  readonly earlierKey?: readonly KeyPart[] | null;
  /** Its query never has an event. */
  readonly takesQueries?: false;
  /** It takes 201 for a failure. */
  readonly wants200?: true;
  /** It shows the response to a form to a user. */
  readonly answersFormsEmpty?: true;
  /** Its check of the address fails if a 401 has a body. */
  readonly wantsEmpty401?: true;
  /** It regularly sends a check with a wrong signature, to see that it gets 401. */
  readonly testsSignatures?: true;
  /** The fields that the body of its check has besides the challenge of `echo`. */
  readonly checkFields?: readonly string[];
};

const inHeader = (name: string): FieldSelector => ({ place: 'header', name });
const inBody = (...path: string[]): FieldSelector => ({ place: 'body', path });
const signing = (text: string) => ({ signs: templateOf(text) ?? [] });

const withHubSha1 = (first: Signature): AuthScheme[] => [
  { ...first, in: inHeader('x-hub-signature'), prefix: 'sha1=', algorithm: 'sha1', isOutdated: true },
];

const ADYEN_SIGNS =
  'pspReference originalReference merchantAccountCode merchantReference amount/value amount/currency eventCode success';
const ADYEN_HMAC = hmacIn(inHeader('hmacsignature'), { encoding: 'base64', secretEncoding: 'hex' });

export const SENDERS: Readonly<Record<string, Sender>> = {
  // https://docs.adyen.com/development-resources/webhooks/secure-webhooks/verify-hmac-signatures: payments have a signature in
  // each event, other webhooks one in a header.
  adyen: {
    otherWays: () => [
      {
        ...ADYEN_HMAC,
        each: ['notificationItems'],
        in: inBody('NotificationRequestItem', 'additionalData', 'hmacSignature'),
        ...signing(ADYEN_SIGNS.replaceAll(/\S+/g, '{body:/NotificationRequestItem/$&}').replaceAll(' ', ':')),
      },
      ADYEN_HMAC,
    ],
    maxSecrets: 4,
    events: ['notificationItems'],
    earlierKey: null,
  },
  asana: { wants200: true },
  // https://discord.com/developers/docs/events/webhook-events
  discord: { testsSignatures: true },
  'discord-interactions': { testsSignatures: true },
  // https://developers.docusign.com/platform/webhooks/connect/hmac: one header for each key of the account, up to 100.
  docusign: {
    otherWays: (first) =>
      Array.from({ length: 99 }, (_, i) => ({
        ...first,
        in: inHeader(`x-docusign-signature-${i + 2}`),
        hasOwnSecret: true,
      })),
    wants200: true,
  },
  github: { otherWays: withHubSha1 },
  // https://docs.gitlab.com/user/project/integrations/webhooks: a signing token, or the older secret token.
  gitlab: {
    otherWays: () => [{ kind: 'token', in: { place: 'header', name: 'x-gitlab-token' } }],
    spareKey: [inHeader('idempotency-key')],
  },
  // https://developers.google.com/workspace/drive/api/guides/push: no body; everything is in the headers.
  google: { takesQueries: false },
  // https://developers.hubspot.com/docs/apps/developer-platform/build-apps/authentication/request-validation: v3 comes
  // beside v1 or v2. Those are plain hashes without a time.
  hubspot: {
    signature: { timeFormat: 'ms', decodesUrl: true },
    otherWays: () =>
      Object.entries({ v1: '{secret}{body}', v2: '{secret}{method}{url}{body}' }).map(([version, text]) =>
        hmacIn(inHeader('x-hubspot-signature'), {
          ...signing(text),
          when: { header: 'x-hubspot-signature-version', is: version },
          isOutdated: true,
        }),
      ),
  },
  jira: { wants200: true },
  // https://linear.app/developers/webhooks: the signature does not cover Linear-Delivery, so only the time stops a replay.
  linear: {
    signature: { timeAt: inBody('webhookTimestamp'), timeCopyAt: inHeader('linear-timestamp'), timeFormat: 'ms' },
    wants200: true,
  },
  // https://documentation.mailgun.com/docs/mailgun/user-manual/webhooks/securing-webhooks: events of a subaccount are also
  // signed with the key of its parent. Inbound mail is a form.
  mailgun: {
    otherWays: (first) => [
      { ...first, in: inBody('signature', 'parent-signature'), hasOwnSecret: true },
      { ...first, in: inBody('signature'), ...signing('{body:/timestamp}{body:/token}') },
    ],
  },
  // Checks a new address with an empty list, before the key of the webhook exists.
  mandrill: { wants200: true },
  // https://developers.facebook.com/docs/graph-api/webhooks/getting-started. Its check is answered for any verify token. An
  // unknown app gains nothing, because it signs with another secret.
  meta: { otherWays: withHubSha1 },
  // https://learn.microsoft.com/graph/change-notifications-delivery-webhooks. Lists of SharePoint check an address with
  // `validationtoken` in lower case.
  'microsoft-graph': {
    isNotice: (tree) => noticesIn(tree).some((notice) => !hasVersion(notice)),
    maxSecrets: 1_000,
  },
  monday: { wants200: true },
  notion: { wants200: true },
  // https://developer.okta.com/docs/concepts/event-hooks: `eventId` names the webhook, `uuid` an event in it.
  okta: { events: ['data', 'events'], spareKey: [inBody('eventId')], earlierKey: [inBody('eventId')] },
  paddle: { signature: { separator: ';' }, wants200: true },
  quickbooks: { wants200: true },
  shopify: { wants200: true },
  // https://docs.slack.dev/reference/events/url_verification. Slash commands and buttons are forms.
  slack: { answersFormsEmpty: true },
  smartsheet: { wants200: true, checkFields: ['challenge', 'webhookId'] },
  square: {
    otherWays: (first) => [{ ...first, in: inHeader('x-square-signature'), algorithm: 'sha1', isOutdated: true }],
  },
  // https://docs.stripe.com/webhooks: while a secret is rolled, the header has a signature for each.
  stripe: { signature: { takesSeveral: true } },
  telegram: { wants200: true },
  // https://www.twilio.com/docs/usage/security: SHA-1 with the auth token, or SHA-256 with a shared key.
  twilio: {
    signature: { bodyHashIn: 'bodySHA256', sortsValues: true },
    otherWays: (first) => [{ ...first, algorithm: 'sha256' }],
  },
  twitch: { signature: { timeFormat: 'iso' }, checkFields: ['subscription'] },
  // Of something deleted it sends only the id, and of an action only its argument. It can fire twice for one change, but
  // never repeats a failed webhook. Before the first one, it posts `webhook_id=…` without a signature (deliver_ping in
  // https://github.com/woocommerce/woocommerce).
  woocommerce: {
    isNotice: (_tree, webhook) => /^action\.|\.deleted$|^$/.test(headerOf(webhook, 'x-wc-webhook-topic') ?? ''),
    wants200: true,
  },
  xero: { wantsEmpty401: true },
  zendesk: { signature: { timeFormat: 'iso' } },
  // https://developers.zoom.us/docs/api/webhooks
  zoom: { earlierKey: null },
};

/** The notifications in a webhook of Microsoft Graph, or a single one. */
function noticesIn(tree: JsonValue): JsonValue[] {
  const [list] = tree.at(['value']);
  return list === undefined ? [tree] : list.elements.filter(({ isContainer }) => isContainer);
}

/** Whether another notification about the same resource would differ. Those of OneDrive and SharePoint do not. */
function hasVersion(notice: JsonValue): boolean {
  const has = (...path: string[]): boolean => notice.at(path).some(({ isNull }) => !isNull);
  const isPresent = (name: string): boolean => notice.at(['resourceData', name]).length > 0;
  // A member who leaves and joins again has the same id.
  const isMember = /\/members\b/i.test(notice.scalarAt(['resource']) ?? '');
  const happensOnce = notice.scalarAt(['changeType']) !== 'updated' && isPresent('id') && !isMember;
  return (
    happensOnce ||
    has('id') ||
    has('encryptedContent') ||
    has('resourceData', '@odata.etag') ||
    isPresent('sequenceNumber')
  );
}
