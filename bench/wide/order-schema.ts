// The JSON Schema of the small items, for a client of the service and for the baseline.

/** With this header, the baseline checks the items of a batch. */
export const CHECK_HEADER = 'check-orders';

export const ORDER_SCHEMA = {
  type: 'object',
  properties: {
    order: { type: 'integer', minimum: 1 },
    sku: { type: 'string', pattern: '^[a-z0-9]{1,12}$' },
    cents: { type: 'integer', minimum: 0 },
    status: { enum: ['open', 'paid', 'sent'] },
    at: { type: 'string', maxLength: 30 },
  },
  required: ['order', 'sku', 'cents'],
  additionalProperties: false,
};
