// Events of a payment provider.
import { order } from './order.ts';
import { type Made, nulls, type Random } from './random.ts';

export function payments(seed: number, n: number, r: Random, ms: number): Made {
  const { o, number, total, who } = order(seed, n, r);
  const [intent, charge, created] = [`pi_3${o.text(23)}`, `ch_3${o.text(23)}`, Math.floor(ms / 1000)];
  const address = {
    city: who.city,
    country: who.country,
    line1: who.street,
    line2: null,
    postal_code: who.zip,
    state: null,
  };
  const name = `${who.first} ${who.last}`;
  const common = {
    amount: total,
    created,
    currency: 'eur',
    customer: who.key,
    description: `Order ${number}`,
    livemode: true,
    metadata: { order_number: `${number}`, session: o.uuid() },
    payment_method: who.card,
    receipt_email: who.email,
    shipping: { address, carrier: null, name, phone: who.phone, tracking_number: null },
    ...nulls(
      'application application_fee_amount on_behalf_of review source statement_descriptor statement_descriptor_suffix transfer_data transfer_group',
    ),
  };
  const type = r.pick(['payment_intent.created', 'payment_intent.succeeded', 'charge.succeeded', 'charge.updated']);
  const object = type.startsWith('charge')
    ? {
        id: charge,
        object: 'charge',
        ...common,
        amount_captured: total,
        amount_refunded: 0,
        balance_transaction: `txn_3${r.text(23)}`,
        billing_details: { address, email: who.email, name, phone: who.phone },
        calculated_statement_descriptor: 'EXAMPLE SHOP',
        captured: true,
        disputed: false,
        ...nulls(
          'destination dispute failure_balance_transaction failure_code failure_message order receipt_number source_transfer',
        ),
        fraud_details: {},
        outcome: {
          advice_code: null,
          network_status: 'approved_by_network',
          reason: null,
          risk_level: 'normal',
          risk_score: r.int(0, 64),
          seller_message: 'Payment complete.',
          type: 'authorized',
        },
        paid: true,
        payment_intent: intent,
        payment_method_details: {
          type: 'card',
          card: {
            amount_authorized: total,
            authorization_code: `${r.int(1e5, 999_999)}`,
            brand: o.pick(['visa', 'mastercard', 'amex']),
            checks: { address_line1_check: 'pass', address_postal_code_check: 'pass', cvc_check: 'pass' },
            country: who.country,
            exp_month: o.int(1, 12),
            exp_year: o.int(2027, 2032),
            extended_authorization: { status: 'disabled' },
            fingerprint: who.fingerprint,
            funding: 'credit',
            incremental_authorization: { status: 'unavailable' },
            last4: who.last4,
            multicapture: { status: 'unavailable' },
            network_token: { used: false },
            network_transaction_id: `${r.int(1e14, 9e14)}`,
            overcapture: { maximum_amount_capturable: total, status: 'unavailable' },
            ...nulls('installments mandate three_d_secure wallet'),
          },
        },
        receipt_url: `https://pay.example/receipts/payment/${r.text(110)}`,
        refunded: false,
        status: 'succeeded',
      }
    : {
        id: intent,
        object: 'payment_intent',
        ...common,
        amount_capturable: 0,
        amount_details: { tip: {} },
        amount_received: total,
        automatic_payment_methods: { allow_redirects: 'always', enabled: true },
        capture_method: 'automatic_async',
        client_secret: `${intent}_secret_${o.text(25)}`,
        confirmation_method: 'automatic',
        latest_charge: charge,
        ...nulls('canceled_at cancellation_reason last_payment_error next_action processing setup_future_usage'),
        payment_method_options: {
          card: { ...nulls('installments mandate_options network'), request_three_d_secure: 'automatic' },
          link: { persistent_token: null },
        },
        payment_method_types: ['card', 'link'],
        status: type.endsWith('created') ? 'requires_payment_method' : 'succeeded',
      };
  const key = `evt_3${r.text(23)}`;
  const body = {
    id: key,
    object: 'event',
    api_version: '2026-09-30',
    created,
    data: { object },
    livemode: true,
    pending_webhooks: r.int(1, 3),
    request: { id: `req_${r.text(14)}`, idempotency_key: r.uuid() },
    type,
  };
  // With line breaks and indentation, which an archive has to keep.
  return { key, order: number, headers: {}, body: JSON.stringify(body, null, 2) };
}
