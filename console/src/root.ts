// Where the service is. A proxy can put it below a path, so no link may begin with "/" by itself.
import type { Access } from '../../client/index.ts';

/** The segments of the path that the service has seen. Those before them are the proxy's. */
const depth = Number(document.getElementById('app')?.dataset['depth']);
const segments = location.pathname.split('/').filter(Boolean);

/** Like `/hooks`, or empty. */
export const ROOT = ['', ...segments.slice(0, Math.max(segments.length - depth, 0))].join('/');

/** For a path of the service, like `/docs`. */
export const rooted = (path: string): string => ROOT + path;

/** The segments of the page's path below the root. */
export const ownSegments = (): string[] => location.pathname.slice(ROOT.length).split('/').filter(Boolean);

/** Where this browser reaches the service. */
export const SERVICE_URL = location.origin + ROOT;

/** The space that a URL names, or null. */
export const spaceAt = (url: string): string | null => new URL(url, location.href).searchParams.get('space') || null;

/** It lasts as long as the page. */
export const SPACE = spaceAt(location.href);

/** Where a program posts to the space of this page. */
export const itemsUrlOf = ({ space, spaces }: Access): string =>
  `${SERVICE_URL}/v1/items${spaces && space !== null ? `?space=${space}` : ''}`;

/** Where senders reach it. */
export const publicUrlOf = ({ publicUrl }: Access): string => publicUrl ?? SERVICE_URL;
