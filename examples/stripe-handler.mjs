// An ordinary handler of Stripe webhooks. It knows nothing of the service in front of it.
//   node examples/stripe-handler.mjs
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { Stripe } from 'stripe';

const { PORT = 3000 } = process.env;
const secret = readFileSync(new URL('keys/stripe.secret', import.meta.url), 'utf8').trim();

async function handle(request, response) {
  try {
    const event = Stripe.webhooks.constructEvent(await buffer(request), request.headers['stripe-signature'], secret);
    console.log(`${event.id}: ${event.type} for order ${event.data.object.metadata.order_number}`);
    response.end();
  } catch (error) {
    response.writeHead(400).end(`Webhook Error: ${error.message}`);
  }
}

createServer((request, response) => void handle(request, response)).listen(Number(PORT), '127.0.0.1');
