// Writes the audit events of routes.
import type { FastifyRequest } from 'fastify';
import type { AuditEvent, AuditLog } from '../../../lib/observability/audit-log.ts';

type What = Omit<AuditEvent, 'requestId' | 'address' | 'keyId' | 'space'>;

/** Records an action of a request. `log` is null if the audit log is off. */
export function audit(log: AuditLog | null, request: FastifyRequest, what: What): void {
  if (log === null) return;
  const { caller, chosenSpace: space, id: requestId, ip: address } = request;
  log.record({ ...what, requestId, address, client: caller?.client ?? what.client, keyId: caller?.keyId, space });
}
