// Reads the endpoints of all subscriptions, with their secrets.
import { dirname, resolve } from 'node:path';
import { FileError, jsonIn, type ReadFile, secretsIn } from '../../lib/json-file/json-file.ts';
import { nameIn, SERVICE_SPACE, spaceOf } from '../../model/space.ts';
import { NOTICES } from '../notices/notice.ts';
import type { Signer } from '../sources/signing/sign-anew.ts';
import { needsOrder } from '../delivery/deliveries.ts';
import type { Condition } from '../delivery/condition.ts';
import type { PushTarget } from '../delivery/push-target.ts';
import type { AddressRules } from '../delivery/endpoint-address.ts';
import { addressWithLoginIn, clientSecretIn, headerIn, signingSecretsIn } from '../delivery/endpoint-secrets.ts';
import { lackingInNotices } from '../delivery/templates/request-template.ts';
import { type SubscriptionConfig, readSubscriptions } from '../delivery/subscription-file.ts';
import { type Reach, takesSpace } from '../delivery/taken-spaces.ts';
import { type Certificates, readCertificates } from './certificates.ts';
import type { Signers } from './signers.ts';

/** A `push` of the file, with what its files contain. */
export type Endpoint = Omit<PushTarget, 'headers'> &
  Pick<AddressRules, 'stored'> & {
    readonly url: URL;
    /** Two while the secret is changed. Original requests can have none. */
    readonly secrets: readonly string[];
    /** The secret ones, by names in lower case. */
    readonly headers: Readonly<Record<string, string>>;
    /** `push.headers`. */
    readonly headerTemplates?: PushTarget['headers'];
    readonly certificates: Certificates;
    /** With `oauth2`. */
    readonly clientSecret?: string | undefined;
    /** Where the token URL of a stored push may be. In a file, `allow` counts for both URLs. */
    readonly tokenRules?: AddressRules | undefined;
    /** For original requests: those of the sources in its space, by name. With `spaces`, a name has its space. */
    readonly signers: readonly (readonly [source: string, signer: Signer])[];
    readonly allowsLoopback: boolean;
    /** Of its subscription, without their space. Undefined if it takes all. */
    readonly sources?: readonly string[] | undefined;
    /** Of its subscription. */
    readonly retryAfterMs: readonly number[];
    /** Set if its subscription hands out items in their order. */
    readonly needsOrder?: true | undefined;
    /** That of its subscription. */
    readonly space?: string | undefined;
    /** The filter of its subscription, if that gets notices. */
    readonly noticeFilter?: readonly Condition[] | undefined;
  };

type EndpointFiles = {
  readonly subscriptions: string;
  /** To recognise a secret that a sender knows. */
  readonly sources: string | undefined;
  /** Null if the file of sources is invalid. */
  readonly signers: Signers | null;
  readonly allowsLoopback: boolean;
};

/** Why a subscription has no usable endpoint. */
export type Mistake = { readonly mistake: string };

/** The endpoints by subscription. Throws `FileError` if the file of subscriptions is invalid. */
export function readEndpoints(files: EndpointFiles, readFile: ReadFile): ReadonlyMap<string, Endpoint | Mistake> {
  const endpoints = new Map<string, Endpoint | Mistake>();
  const owners = secretsOfSources(files.sources, readFile);
  for (const [name, subscription] of readSubscriptions(readFile(files.subscriptions))) {
    if (subscription.push === undefined) continue;
    try {
      const endpoint = endpointOf(subscription, subscription.push, files, readFile);
      for (const secret of endpoint.secrets) {
        const owner = owners.get(secret);
        if (owner !== undefined)
          throw new FileError(`${owner} has the same secret; who can check a signature can forge it`);
      }
      for (const secret of endpoint.secrets) owners.set(secret, `the subscription ${name}`);
      endpoints.set(name, endpoint);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      endpoints.set(name, { mistake: error.message });
    }
  }
  return endpoints;
}

/** Throws `FileError`. */
export function endpointOf(
  subscription: SubscriptionConfig,
  push: PushTarget,
  files: EndpointFiles,
  readFile: ReadFile,
): Endpoint {
  const { space = '', retryAfterMs, sources, where } = subscription;
  const signers = push.as === 'original' ? signersIn(subscription, files.signers) : [];
  const noticeFilter = sources?.includes(NOTICES) === true ? where : undefined;
  const ofSubscription = { sources: sources?.map(nameIn), retryAfterMs, noticeFilter };
  const endpoint = endpointFrom(push, files, readFile);
  // Only now is a secret URL known.
  const lacking = space === SERVICE_SPACE ? lackingInNotices({ ...push, url: endpoint.url }) : null;
  if (lacking !== null) throw new FileError(lacking);
  return { ...endpoint, signers, ...ofSubscription, space, needsOrder: needsOrder(subscription) || undefined };
}

function endpointFrom(
  push: PushTarget,
  { subscriptions, allowsLoopback }: EndpointFiles,
  readFile: ReadFile,
): Omit<Endpoint, 'signers' | 'retryAfterMs'> {
  /** A mistake names the file, and never its text. */
  const read = <T>(file: string, parse: (text: string) => T): T => {
    try {
      return parse(readFile(resolve(dirname(subscriptions), file)));
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      throw new FileError(`${file}: ${error.message}`);
    }
  };
  const { urlFile = '', secretFile, authorizationFile, headerFiles, oauth2 } = push;
  const { url, login } = push.url === undefined ? read(urlFile, addressWithLoginIn) : { url: push.url, login: {} };
  if (oauth2 !== undefined && 'authorization' in login)
    throw new FileError('oauth2 sets the header Authorization itself; remove the user and password from the URL');
  const secrets = secretFile === undefined ? [] : read(secretFile, signingSecretsIn);
  const files = { ...headerFiles, ...(authorizationFile !== undefined && { authorization: authorizationFile }) };
  const headers = Object.entries(files).map(([name, file]) => [name.toLowerCase(), read(file, headerIn)] as const);
  return {
    ...push,
    url,
    secrets,
    headers: { ...login, ...Object.fromEntries(headers) },
    headerTemplates: push.headers,
    clientSecret: oauth2 && read(oauth2.secretFile, clientSecretIn),
    certificates: readCertificates(push, read),
    allowsLoopback,
  };
}

export function signersIn(reach: Reach, signers: Signers | null): Endpoint['signers'] {
  if (signers === null) throw new FileError('Nothing can be signed, because the sources file has an error.');
  return [...signers]
    .filter(([source]) => takesSpace(reach, spaceOf(source)))
    .map(([source, signer]) => [reach.spaces === undefined ? nameIn(source) : source, signer]);
}

/** The owner of each secret. Mistakes in these files are reported by the instances. */
function secretsOfSources(path: string | undefined, readFile: ReadFile): Map<string, string> {
  const owners = new Map<string, string>();
  if (path === undefined) return owners;
  const { sources = {} } = (unlessMistaken(() => jsonIn(readFile(path))) ?? {}) as {
    sources?: Record<string, { verify?: { secretFile?: string } }>;
  };
  for (const [name, { verify }] of Object.entries(sources)) {
    if (typeof verify?.secretFile !== 'string') continue;
    const secretPath = resolve(dirname(path), verify.secretFile);
    // How many secrets a source can have depends on its sender.
    const secrets = unlessMistaken(() => secretsIn(readFile(secretPath), Infinity));
    for (const secret of secrets ?? []) owners.set(secret, `the source ${name}`);
  }
  return owners;
}

function unlessMistaken<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof FileError) return null;
    throw error;
  }
}
