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

/** Where senders reach it. */
export const publicUrlOf = ({ publicUrl }: Access): string => publicUrl ?? SERVICE_URL;
