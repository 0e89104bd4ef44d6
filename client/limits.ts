// Limits for the memory of one message.

/** Far above the configurable limit of the service. */
export const MAX_MESSAGE_BYTES = 16_777_216;

/** Levels of a JSON value in an import. `JSON.parse` needs about 100 bytes for each. */
export const MAX_JSON_LEVELS = 1_048_576;

/** Characters of an event of the feed. A webhook has up to 8 MiB, and JSON needs up to six characters for a byte. */
export const MAX_EVENT_LENGTH = 67_108_864;

/** A line of a complete export has the content and the body of a webhook. The service has the same limit. */
export const MAX_EXPORTED_LINE_BYTES = 33_554_432;
