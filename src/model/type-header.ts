// Recognises the header in which a sender names the type of an event.

/** Such as x-github-event, x-shopify-topic, x-wc-webhook-topic, linear-event, x-event-key (Bitbucket) and ce-type (CloudEvents). */
export const TYPE_HEADER =
  /(?:^|-)(?:event|topic|event-?(?:type|name|key)|subscription-type)$|^ce-type$|^x-goog-resource-state$/;
