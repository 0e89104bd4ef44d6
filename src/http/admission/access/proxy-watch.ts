// Notices requests that come through a proxy which TRUST_PROXY does not name.
import type { FastifyRequest } from 'fastify';
import type { Finding } from '../../../features/status/report.ts';
import { forwarderOf, type ProxyDeps } from './forwarded.ts';
import { isNearby, trustedProxies } from '../../../lib/trusted-proxy.ts';

const SHOWN_FOR_MS = 3_600_000;

const isLoopback = trustedProxies(['loopback']);

export class ProxyWatch {
  readonly #nowMs: () => number;
  #last: { readonly address: string; readonly atMs: number } | null = null;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  see(request: FastifyRequest, deps: ProxyDeps): void {
    const forwarder = request.headers['x-forwarded-for'] === undefined ? null : forwarderOf(request, deps);
    if (forwarder === null) return;
    const { address, isTrusted } = forwarder;
    if (isTrusted && address === this.#last?.address) this.#last = null;
    // Anybody on the internet can send the headers of a proxy, and must not be suggested for TRUST_PROXY.
    // With `set_real_ip_from` in an edited nginx.conf, the address is the sender's already.
    if (!isTrusted && isNearby(address) && request.ip === address) this.#last = { address, atMs: this.#nowMs() };
  }

  get problems(): Finding[] {
    if (this.#last === null || this.#nowMs() - this.#last.atMs > SHOWN_FOR_MS) return [];
    const address = this.#last.address.replace(/^::ffff:(?=\d+\.)/, '');
    const text =
      `Requests come through a proxy at ${address} that is not trusted, so all its senders share one IP address in ` +
      `rate limits, rejections and the audit log. If the proxy is yours, set TRUST_PROXY=${isLoopback(address) ? 'loopback' : address} (docs/proxy.md).` +
      (isLoopback(address)
        ? ''
        : ' If its address changes, as on Railway and other platforms, that page has the value.');
    return [{ kind: 'proxy-untrusted', name: address, text }];
  }
}
