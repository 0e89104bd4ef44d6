// Names the configuration that the request of a push was made with. Each attempt keeps this in place of its request.
import { hash } from 'node:crypto';
import { type PushTarget, pushTarget } from './push-target.ts';

/** On the reports of a push worker. */
export const DIGEST_HEADER = 'item-integration-request-digest';

/** They say when and over which connection a request is sent. Every other field of a push can change the request. */
const OF_CONNECTION = /^(?:accept|timeoutSeconds|concurrency|perSecond|perMinute|allow|caFile|certFile|keyFile)$/;
const FIELDS = Object.keys(pushTarget.shape)
  .filter((name) => !OF_CONNECTION.test(name))
  .toSorted();

const short = (text: string): string => hash('sha256', text, 'base64url').slice(0, 6);

type Push = Omit<PushTarget, 'headers'> & {
  /** Also if it is a secret. */
  readonly url: URL;
  readonly headerTemplates?: PushTarget['headers'];
};

/** Of a secret other than the URL, it counts only whether there is one. */
export function requestDigestOf(push: Push): string {
  const { url, urlFile, headerTemplates, headerFiles } = push;
  const fields: Readonly<Record<string, unknown>> = {
    ...push,
    url: urlFile === undefined ? url : undefined,
    headers: headerTemplates,
    headerFiles: Object.keys(headerFiles).toSorted(),
  };
  const set = FIELDS.filter((name) => fields[name] !== undefined);
  const digest = short(JSON.stringify(set.map((name) => [name, name.endsWith('File') || fields[name]])));
  // Apart, because an instance knows a secret URL only if it is not in a file.
  return urlFile === undefined ? digest : `${digest}.${short(url.href)}`;
}

/** Undefined for anything but a digest. */
export const digestIn = (header: unknown): string | undefined =>
  typeof header === 'string' && /^[\w-]{6}(?:\.[\w-]{6})?$/.test(header) ? header : undefined;

export const isSameConfiguration = (noted: string, current: string, isUrlKnown: boolean): boolean =>
  isUrlKnown ? noted === current : noted.split('.')[0] === current.split('.')[0];
