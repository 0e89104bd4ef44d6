// The exports of the package.
export type { ItemsClientOptions } from './connection.ts';
export type * from './contract.ts';
export type { Delivery } from './delivery.ts';
export type { DeleteAllCall, ErasedItems, ErasureCall, ErasureLocation, ErasureStatus } from './erasure.ts';
export { ProblemError, UnreachableError } from './errors.ts';
export type {
  BodyPreview,
  EventDelivery,
  EventFailure,
  EventFilter,
  EventPage,
  EventsCall,
  EventState,
  EventSummary,
  FilterCall,
  FilterMatches,
  FoundEvent,
  SearchCall,
  SearchMatch,
  SearchPage,
  Unreadable,
} from './events.ts';
export type * from './history-types.ts';
export type { FeedOptions } from './feed.ts';
export type { SentRequest } from './sent-request.ts';
export { ItemsClient, type ListCall, type LookupCall } from './items-client.ts';
export type { ObjectCall, ObjectPagesCall, VersionPage } from './objects.ts';
export type { BatchCall, SaveCall, StreamCall } from './saving.ts';
export type { PostingClient } from './posting-client.ts';
export { RECORDS_TABLE, recordOnce } from './record-once.ts';
export type { RetryOptions } from './retry.ts';
export type * from './setup.ts';
export type { Source } from './source.ts';
export type { HandlerOptions, Subscription, WorkOptions } from './subscription.ts';
