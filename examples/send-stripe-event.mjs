// Plays Stripe: signs a charge.succeeded event with Stripe's own package, and posts it to the service.
//   node examples/send-stripe-event.mjs EVENT_ID ORDER_NUMBER [CURRENCY]
import { readFileSync } from 'node:fs';
import { Stripe } from 'stripe';

const [id, orderNumber, currency = 'eur'] = process.argv.slice(2);
const { ITEMS_URL = 'http://127.0.0.1:8080' } = process.env;
const secret = readFileSync(new URL('keys/stripe.secret', import.meta.url), 'utf8').trim();

const charge = { object: 'charge', amount: 4990, currency, metadata: { order_number: orderNumber } };
const payload = JSON.stringify({ id, object: 'event', type: 'charge.succeeded', data: { object: charge } }, null, 2);
const response = await fetch(`${ITEMS_URL}/v1/sources/payments`, {
  method: 'POST',
  redirect: 'error',
  headers: {
    'content-type': 'application/json',
    'stripe-signature': Stripe.webhooks.generateTestHeaderString({ payload, secret }),
  },
  body: payload,
});
console.log(response.status, await response.text());
