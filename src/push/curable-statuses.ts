// Which failures a new `push` entry may have cured, so that their items need not wait for the end of their pauses.
import { nameIn } from '../model/space.ts';
import type { Endpoint } from '../features/push-request/read-endpoints.ts';
import { hasValueOfEvent, namesInUrl } from '../features/delivery/templates/url-template.ts';

/** A wrong address or wrong credentials. The entry can also change while no worker runs, so each start tries these. */
const WRONG_ENTRY = [301, 302, 303, 307, 308, 401, 403, 404, 405, 407, 410, 421];
/** Handlers also answer so if they cannot verify or read a request. Otherwise these are about the item. A chat can refuse with 200. */
const WRONG_REQUEST = [200, 400, 415, 500];
/** No restart brings back the object that an event has named in the URL. */
const NO_SUCH_OBJECT = new Set([404, 410]);

/** Some APIs respond with 404 to a client that may not see an object. */
const targetOf = ({ url, appendPath, oauth2 }: Endpoint): string => JSON.stringify([url, appendPath, oauth2]);

const requestOf = (endpoint: Endpoint): string => {
  const { as, method, url, secrets, signers, sources, headers, headerTemplates, body, type, defaults } = endpoint;
  const used = signers.filter(([source]) => sources?.includes(nameIn(source)) !== false);
  return JSON.stringify([as, method, namesInUrl(url), secrets, used, headers, headerTemplates, body, type, defaults]);
};

/** Whether items are now signed or sent in another way. The secrets of other sources do not matter. */
export const isRequestNew = (endpoint: Endpoint, before: Endpoint | undefined): boolean =>
  before !== undefined && requestOf(before) !== requestOf(endpoint);

/** `before` is the last endpoint of the subscription in this process. */
export function curableStatuses(endpoint: Endpoint, before: Endpoint | undefined): number[] {
  const isNew = isRequestNew(endpoint, before);
  const isCorrected = isNew || (before !== undefined && targetOf(before) !== targetOf(endpoint));
  const namesObjects = hasValueOfEvent(endpoint.url) || endpoint.appendPath === true;
  const ofEntry = WRONG_ENTRY.filter((status) => isCorrected || !namesObjects || !NO_SUCH_OBJECT.has(status));
  return [...new Set([...ofEntry, ...(isNew ? WRONG_REQUEST : []), ...endpoint.accept])];
}
