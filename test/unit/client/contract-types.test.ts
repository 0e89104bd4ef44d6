// The types of our client against the schemas of the OpenAPI document. `npm run lint` checks this, and names the field.
import { expectTypeOf, test } from 'vitest';
import type { z } from 'zod';
import type * as Client from '../../../client/index.ts';
import type * as erasure from '../../../src/http/routes/contract/erasure-schemas.ts';
import type * as events from '../../../src/http/routes/contract/event-schemas.ts';
import type * as history from '../../../src/http/routes/contract/history-schemas.ts';
import type * as items from '../../../src/http/routes/contract/item-schemas.ts';
import type * as service from '../../../src/http/routes/contract/service-schemas.ts';
import type * as setup from '../../../src/http/routes/contract/setup-schemas.ts';
import type * as subscriptions from '../../../src/http/routes/contract/subscription-schemas.ts';
import type * as traffic from '../../../src/http/routes/contract/traffic-schemas.ts';

type FieldOf<T, Name> = T extends unknown ? (Name extends keyof T ? T[Name] : never) : never;

/** The paths of the values that the service can send, and that our type lacks or does not allow. */
type Gaps<Sent, Ours, Path extends string = ''> = unknown extends Ours
  ? never
  : Sent extends readonly (infer Element)[]
    ? Gaps<Element, FieldOf<Ours, number>, `${Path}[]`>
    : Sent extends object
      ? { [Name in keyof Sent & string]: Gaps<Sent[Name], FieldOf<Ours, Name>, `${Path}.${Name}`> }[keyof Sent & string]
      : Sent extends Ours
        ? never
        : Path;

/** Lists the gaps in the message of the compiler. */
type Checked<Schema extends z.ZodType, Ours> = { gaps: Gaps<z.output<Schema>, Ours> | 'none' };
/** `replay` reads these itself. */
type OfReplay = { replayed?: number; replayedUntil?: string | null };
type Fits = { gaps: 'none' };

test('a missing field, another type and a forgotten null are found', () => {
  type Sent = { list: { lacking: 1; other: string; nullable: 1 | null; right: 1 }[] };
  type Ours = { list: readonly { other: number; nullable: number; right?: number }[] };
  expectTypeOf<Gaps<Sent, Ours>>().toEqualTypeOf<'.list[].lacking' | '.list[].other' | '.list[].nullable'>();
});

test('our client knows every field of these responses', () => {
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof items.item, Client.Item>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof items.expiredItem, Client.ExpiredItem>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof items.itemPage, Client.Page>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof items.lookupResult, Client.Lookup>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof items.stats, Client.Stats>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof subscriptions.state, Client.SubscriptionState & OfReplay>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof subscriptions.parkedItem, Client.ParkedItem>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof subscriptions.history, Client.ItemHistory>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof history.timeline, Client.Timeline>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof history.errorGroups, Client.ErrorGroups>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof traffic.source, Client.SourceState>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof service.access, Client.Access>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof traffic.clientList, Client.ClientList>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof events.foundEvent, Client.FoundEvent>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof erasure.status, Client.ErasureStatus>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof setup.result, Client.SetupResult>>();
  expectTypeOf<Fits>().toEqualTypeOf<Checked<typeof setup.testEvent, Client.TestEvent>>();
});
