// CORS for the configured origins.
import cors from '@fastify/cors';
import type { FastifyInstance } from 'fastify';

/** How long browsers cache a preflight. Chromium allows no more. */
const PREFLIGHT_SECONDS = 7_200;

/** Origins that may use the service from a browser; null for none. */
export type CorsOrigins = '*' | readonly string[] | null;

/**
 * Installs CORS for these exact origins, or for all with `*`. Call it after `installErrorHandler` and before hooks that
 * reject requests, so that scripts can read the errors. Cookies are not supported.
 */
export async function installCors(app: FastifyInstance, origins: '*' | readonly string[]): Promise<void> {
  await app.register(cors, {
    origin: origins === '*' ? '*' : [...origins],
    methods: ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'],
    exposedHeaders: '*',
    maxAge: PREFLIGHT_SECONDS,
    // Keep our own response to OPTIONS: 204 and Allow.
    preflightContinue: true,
    strictPreflight: false,
  });
}
