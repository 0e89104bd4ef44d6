// Events of a shop.
import { order } from './order.ts';
import { iso, type Made, nulls, type Random } from './random.ts';

const price = (cents: number) => (cents / 100).toFixed(2);
const money = (name: string, cents: number) => {
  const amount = { amount: price(cents), currency_code: 'EUR' };
  return { [name]: price(cents), [`${name}_set`]: { shop_money: amount, presentment_money: amount } };
};

export function shop(seed: number, n: number, r: Random, ms: number): Made {
  const { o, number, lines, total, who } = order(seed, n, r);
  const [id, token, topic] = [o.int(5e12, 6e12), o.hex(32), r.pick(['create', 'paid', 'updated', 'fulfilled'])];
  const tax = (cents: number) => [
    { channel_liable: false, ...money('price', Math.round(cents * 0.16)), rate: 0.19, title: 'VAT' },
  ];
  const address = {
    first_name: who.first,
    address1: who.street,
    phone: who.phone,
    city: who.city,
    zip: who.zip,
    last_name: who.last,
    ...nulls('province address2 company province_code'),
    latitude: who.latitude,
    longitude: who.longitude,
    name: `${who.first} ${who.last}`,
    country_code: who.country,
  };
  const items = lines.map((line) => ({
    id: line.id,
    admin_graphql_api_id: `gid://shop/LineItem/${line.id}`,
    attributed_staffs: [],
    current_quantity: line.quantity,
    fulfillable_quantity: line.quantity,
    fulfillment_service: 'manual',
    fulfillment_status: null,
    gift_card: false,
    grams: line.grams,
    name: line.title,
    ...money('price', line.cents),
    product_exists: true,
    product_id: line.product,
    properties: [],
    quantity: line.quantity,
    requires_shipping: true,
    sku: line.sku,
    taxable: true,
    title: line.title,
    ...money('total_discount', 0),
    variant_id: line.variant,
    variant_inventory_management: 'shop',
    variant_title: null,
    vendor: line.vendor,
    tax_lines: tax(line.cents),
    duties: [],
    discount_allocations: [],
  }));
  const agent = `Mozilla/5.0 (${o.pick(['iPhone; CPU iPhone OS 19_1 like Mac OS X', 'Windows NT 10.0; Win64; x64', 'Linux; Android 10; K'])}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/${o.int(140, 156)}.0.0.0 Safari/537.36`;
  const body = {
    id,
    admin_graphql_api_id: `gid://shop/Order/${id}`,
    app_id: 580_111,
    browser_ip: who.ip,
    buyer_accepts_marketing: o.int(0, 1) === 1,
    cart_token: o.text(40),
    checkout_id: o.int(3e13, 4e13),
    checkout_token: o.hex(32),
    client_details: {
      accept_language: 'de-DE',
      browser_ip: who.ip,
      ...nulls('browser_height browser_width session_hash'),
      user_agent: agent,
    },
    ...nulls(
      'cancel_reason cancelled_at closed_at company device_id landing_site_ref location_id merchant_of_record_app_id po_number reference source_identifier source_url user_id payment_terms',
    ),
    confirmation_number: o.text(9).toUpperCase(),
    confirmed: true,
    contact_email: who.email,
    created_at: iso(ms - r.int(0, 9e5)),
    currency: 'EUR',
    ...money('current_subtotal_price', total),
    ...money('current_total_discounts', 0),
    ...money('current_total_price', total + 495),
    ...money('current_total_tax', Math.round(total * 0.16)),
    customer_locale: 'de-DE',
    discount_codes: [],
    email: who.email,
    estimated_taxes: false,
    financial_status: topic === 'create' ? 'pending' : 'paid',
    landing_site: `/products/${lines[0]?.title.replaceAll(' ', '-')}?utm_source=ads&click=${o.text(60)}`,
    name: `#${number}`,
    note: o.int(0, 9) === 0 ? o.words(14) : null,
    note_attributes: [],
    order_number: number,
    order_status_url: `https://shop.example/61234567/orders/${token}/authenticate?key=${o.hex(32)}`,
    payment_gateway_names: ['payments'],
    phone: who.phone,
    processed_at: iso(ms - r.int(0, 9e5)),
    source_name: 'web',
    ...money('subtotal_price', total),
    tags: '',
    tax_lines: tax(total),
    taxes_included: true,
    test: false,
    token,
    ...money('total_discounts', 0),
    ...money('total_line_items_price', total),
    ...money('total_price', total + 495),
    ...money('total_shipping_price', 495),
    ...money('total_tax', Math.round(total * 0.16)),
    total_weight: lines.reduce((sum, { grams }) => sum + grams, 0),
    updated_at: iso(ms),
    billing_address: address,
    customer: {
      id: who.id,
      email: who.email,
      created_at: iso(who.since),
      updated_at: iso(ms),
      first_name: who.first,
      last_name: who.last,
      state: 'enabled',
      verified_email: true,
      tax_exempt: false,
      phone: who.phone,
      currency: 'EUR',
      admin_graphql_api_id: `gid://shop/Customer/${who.id}`,
      default_address: { id: who.id + 1e12, customer_id: who.id, ...address, default: true },
    },
    fulfillments:
      topic === 'fulfilled'
        ? [
            {
              id: r.int(5e12, 6e12),
              created_at: iso(ms),
              order_id: id,
              status: 'success',
              tracking_company: 'Parcels',
              tracking_number: r.text(20, '0123456789'),
              line_items: items,
            },
          ]
        : [],
    line_items: items,
    refunds: [],
    shipping_address: address,
    shipping_lines: [
      {
        id: o.int(4e12, 5e12),
        code: 'Standard',
        ...money('discounted_price', 495),
        ...money('price', 495),
        tax_lines: tax(495),
      },
    ],
  };
  const key = r.uuid();
  return {
    key,
    order: number,
    headers: { 'x-event-id': key, 'x-topic': `orders/${topic}` },
    body: JSON.stringify(body),
  };
}
